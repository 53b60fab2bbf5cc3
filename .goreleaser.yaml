version: 2
project_name: lockcost
dist: bin/dist

builds:
  - main: ./bench/cmd/lockcost
    env: [CGO_ENABLED=0]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    flags: [-trimpath]
    ldflags: ["-s -w -X main.version={{ .Version }}"]

# GoReleaser reads no commit from a repository without a remote, so make dist passes the version.
snapshot:
  version_template: '{{ envOrDefault "VERSION" "devel" }}'

archives:
  - files: [LICENSE, README.md]

checksum:
  name_template: checksums.txt

release:
  disable: true
