version: "2"

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - errorlint
    - gocyclo
    - lll
    - misspell
    - nolintlint
    - rowserrcheck
  settings:
    errorlint:
      errorf: false # %v is how we format an error that may be nil, or must not be matched
    staticcheck:
      checks: [all, -QF1008] # naming the embedded struct says whose method it is
    gocyclo:
      min-complexity: 25
    lll:
      line-length: 120
    misspell:
      locale: US
    nolintlint:
      require-explanation: true
      require-specific: true
  exclusions:
    presets:
      - std-error-handling # Close, Remove and printing
    rules:
      - path: _test\.go # tests may require the very error, with no cleanup error joined to it
        linters: [errorlint]

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
