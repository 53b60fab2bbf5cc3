package service

import (
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	"lockcost/bench/check/internal/trace"
)

// alwaysPassed lists the variables of the user's shell that the commands get without --pass-env. Any other may hold the
// address of a server that matters, and so may options such as JAVA_TOOL_OPTIONS, which can set any property.
var alwaysPassed = slices.Concat(
	// The user, the locale and the system's programs.
	strings.Fields(`PATH HOME USER LOGNAME SHELL TERM TMPDIR TZ LANG LANGUAGE LC_* XDG_* LD_LIBRARY_PATH`),
	// Certificates and proxies, for the downloads of --setup. Later commands get lockcost's proxy instead.
	strings.Fields(`SSL_CERT_FILE SSL_CERT_DIR CURL_CA_BUNDLE REQUESTS_CA_BUNDLE NODE_EXTRA_CA_CERTS GIT_SSL_CAINFO
		NIX_SSL_CERT_FILE HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy`),
	// Where toolchains are installed, keep their caches and download their packages.
	strings.Fields(`GOROOT GOPATH GOBIN GOCACHE GOMODCACHE GOTMPDIR GOENV GOFLAGS GOWORK GOTOOLCHAIN GOEXPERIMENT GOPROXY
		GONOPROXY GOPRIVATE GOSUMDB GONOSUMDB GOINSECURE CGO_* CC CXX PKG_CONFIG_PATH`),
	strings.Fields(`JAVA_HOME MAVEN_HOME M2_HOME GRADLE_USER_HOME DOTNET_ROOT CARGO_HOME RUSTUP_HOME RUSTUP_TOOLCHAIN`),
	strings.Fields(`PYTHONHOME PYTHONPATH PYTHONUSERBASE VIRTUAL_ENV CONDA_PREFIX PYENV_* PIP_* UV_CACHE_DIR
		UV_PYTHON* UV_INDEX* UV_DEFAULT_INDEX`),
	strings.Fields(`NODE_PATH NVM_DIR VOLTA_HOME PNPM_HOME COREPACK_* NPM_CONFIG_REGISTRY npm_config_registry
		NPM_CONFIG_USERCONFIG NPM_CONFIG_CACHE`),
	strings.Fields(`GEM_HOME GEM_PATH RUBYLIB BUNDLE_PATH BUNDLE_GEMFILE BUNDLE_APP_CONFIG RBENV_* PHP_INI_SCAN_DIR
		COMPOSER_HOME ASDF_* MISE_*`),
	// Without these, .NET would read the settings for production.
	strings.Fields(`ASPNETCORE_ENVIRONMENT DOTNET_ENVIRONMENT`),
	// The commands must use the engine in which lockcost looks for their containers, which may be behind SSH.
	strings.Fields(`DOCKER_HOST DOCKER_CONTEXT DOCKER_CONFIG DOCKER_CERT_PATH DOCKER_TLS DOCKER_TLS_VERIFY
		DOCKER_API_VERSION DOCKER_BUILDKIT CONTAINER_HOST SSH_AUTH_SOCK`),
)

// setByShell lists the variables that a shell keeps for itself, and that nobody would miss.
var setByShell = []string{"_", "PWD", "OLDPWD", "SHLVL"}

var variablePattern = regexp.MustCompile(`^[A-Za-z_*][\w*]*$`)

// checkPassEnv does not quote a wrong entry, because NAME=value may have a secret.
func (d Description) checkPassEnv() error {
	if slices.ContainsFunc(d.PassEnv, func(pattern string) bool { return !variablePattern.MatchString(pattern) }) {
		return errors.New("--pass-env: want names of variables, such as API_TOKEN or SHOP_*, without $ and without values")
	}
	return nil
}

// inheritance is the environment of the user's shell, divided by the names of its variables.
type inheritance struct {
	passed  []string // as NAME=value
	leftOut []string // only the names, sorted
}

// inherit divides an environment that is in the form of os.Environ.
func (d Description) inherit(environ []string) (in inheritance) {
	patterns := slices.Concat(alwaysPassed, d.PassEnv)
	for _, variable := range environ {
		name, _, _ := strings.Cut(variable, "=")
		if slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, name) // checkPassEnv allows no malformed pattern
			return matches
		}) {
			in.passed = append(in.passed, variable)
		} else if !slices.Contains(setByShell, name) {
			in.leftOut = append(in.leftOut, name)
		}
	}
	slices.Sort(in.leftOut)
	return in
}

// getenv is like os.Getenv for the variables that are passed.
func (in inheritance) getenv(name string) string {
	for _, variable := range in.passed {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}

// LeftOutNotice returns a line that names the shell's variables that the commands do not get, or "" if there are none.
func (s *Deployment) LeftOutNotice() string {
	own := s.variables(s.outside, s.A, "")
	names := slices.DeleteFunc(slices.Clone(s.inherited.leftOut), func(name string) bool {
		_, replaced := own[name] // --pass-env would not change that
		return replaced
	})
	if len(names) == 0 {
		return ""
	}
	return "Your commands do not get these variables unless --pass-env names them: " +
		trace.Printable(strings.Join(names, ", ")) + "."
}
