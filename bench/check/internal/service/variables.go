package service

import (
	"regexp"
	"strings"
)

// This file has what the name of a variable says about its value. A setting within a value is named VARIABLE/setting.

// anyOf returns a pattern that matches any of the alternatives, in any case.
func anyOf(alternatives ...string) *regexp.Regexp {
	return regexp.MustCompile("(?i)" + strings.Join(alternatives, "|"))
}

// A bare host has no form, so only its name gives it away.
var hostVariable = anyOf(
	`(host(name)?s?|addr(ess(es)?|s)?|servers?|endpoints?|nodes|brokers?|sock(et)?(_path)?|unix_port|ur[il]s?|dsn|`+
		`conn(ection)?_?str(ing)?|[_./]ip|data source)`+
		`(_*(\d+|r[ow]|read(er|only)?|writer?|primary|master|replica|slave|dev|test|staging|prod(uction)?))*$`,
	`\w\w(host|addr)_[a-z0-9]+$`,
	`sentinels?[_\d]*$`,
	`^(redis|valkey)(_primary|_master|_replica)?$`,
)

// This too means a host if the name is that of a store, as HOST_DB is and HOST_CC is not.
var hostOf = anyOf(`(host|addr|url)_[a-z0-9]+$`)

// These only resemble the name of a host, as DB_HOST_TIMEOUT does.
var notHost = anyOf(
	`(^|[_./-])(version|arch|os|dir|home|scheme|timeout|email_host_user|(from|mac)_address)$`, `^(app|web|rails)_server$`,
)

// Even a web address is hidden under these names. Most others are those of downloads and build caches.
var databaseVariable = anyOf(
	`(redis|kv)_rest_\w*(ur[il]|host|endpoint)`, `(^|_)(db|database)_ur[il]$`, `^connectionstrings__`,
)

// Compilers, package managers, CI and the desktop need their addresses, whatever form those have.
var toolchain = anyOf(
	`(^|/-D|npm_config_|^yarn_|^pip_)((https?|all|no|ftp|socks)[_.]?(non)?)?proxy(hosts?)?$`,
	`^(docker|container|buildkit|gh|conda_toolchain|pip_trusted|uv_insecure)_host$`,
	`^(dbus|bash_func|ci_(server|pages|commit|template|dependency))_`,
	`^(testcontainers_(host|docker|hub|ryuk)|kubernetes_(service|port))`,
	`^(docker_(sock|auth_config)|go((no)?(proxy|sumdb)|insecure|private)|chost|host_alias|rust_log|nix_remote)$`,
	`^((ssh_auth|gpg_agent)_sock|display|pulse_server|(c|cpp|cxx|ld)flags)$`,
	`/(jdwp|--inspect.*)$`, // debuggers
)

// listenAddress matches the rest of a variable that has the loopback address, or all interfaces.
const listenAddress = `(127\.0\.0\.1|localhost|(0\.0\.0\.0|\[?::\]?|)(:\d+)?)$`

// The patterns from here on match NAME=value.
var (
	literal = anyOf(`^[^=]*=(\d*|true|false|yes|no|on|off|null|none)[,}\]]*$`)
	// Most clients would not connect to these, but one of Redis or a database takes them for a server.
	incomplete = anyOf(
		`^[^=]*=[\w.+-]+@[\w.-]+\.[a-z]+$`,         // an email address
		`^[^=]*=[a-z]+://$`,                        // memory:// and the like
		`^[^=]*(ur[il]|endpoint)=[\w-]*/[\w./-]*$`, // the path of a page
		`^[^=]*(host|url)_path=[\w./-]*$`,
	)
	ofStore = anyOf(`redis|valkey|postgres|mysql|^pg|(^|[_./])(db|database)([_.=]|$)|\.sock$`)
	// These can look like a host with a port, as order:1234 does, and still lead no client to a server.
	ordinary = anyOf(
		`^([^=]*[_./-])?(image|tag|registry|password|basic_auth|key|prefix|(allowed|trusted)_hosts)=`,
		`^curl=`, `^host(name)?=[\w.-]*$`,
		// Where a service listens. Under any other name, a client would take even 0.0.0.0 or :6379 for this machine.
		`^(listen|bind)(_addr(ess)?)?=`, `^[^=]*[_./-](listen|bind)(_host|_addr(ess)?)?=`+listenAddress,
		`^([^=]*/-[D-])?((server|https?|grpc|metrics|api|web|app|phx|flask_run|uvicorn|java\.rmi\.server)[_.])?`+
			`(host(name)?|addr(ess)?)=`+listenAddress,
	)
)

// isNoAddress reports whether a variable arrives as it is.
func isNoAddress(name, value string) bool {
	variable := name + "=" + value
	return toolchain.MatchString(name) || literal.MatchString(variable) ||
		incomplete.MatchString(variable) && !ofStore.MatchString(variable)
}

// namesHost reports whether a variable's name says that its value is a host.
func namesHost(name string) bool {
	return !notHost.MatchString(name) &&
		(hostVariable.MatchString(name) || hostOf.MatchString(name) && ofStore.MatchString(name))
}

// isOrdinary reports whether only the URLs and connection strings in a variable are hidden.
func isOrdinary(name, value string) bool { return ordinary.MatchString(name + "=" + value) }
