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
	`(host|addr|url)_[a-z0-9]+$`,
	`sentinels?[_\d]*$`,
	`^(redis|valkey)(_primary|_master|_replica)?$`,
)

// Even a web address is hidden under these names. Most others are those of downloads and build caches.
var databaseVariable = anyOf(
	`(redis|kv)_rest_\w*(ur[il]|host|endpoint)`, `(^|_)(db|database)_ur[il]$`, `^connectionstrings__`,
)

// Compilers, package managers, CI and the desktop need their addresses, whatever form those have.
var toolchain = anyOf(
	`(^|/-D|npm_config_)((https?|all|no|ftp|socks)[_.]?(non)?)?proxy(hosts?)?$`,
	`^(docker|container|buildkit|gh|conda_toolchain|pip_trusted|uv_insecure)_host$`,
	`^(testcontainers|kubernetes|dbus|bash_func|ci_(server|pages|commit|template|dependency))_`,
	`^(docker_(sock|auth_config)|go((no)?(proxy|sumdb)|insecure|private)|chost|host_alias|rust_log|nix_remote)$`,
	`^((ssh_auth|gpg_agent)_sock|display|pulse_server)$`,
	`/(jdwp|--inspect.*)$`, // debuggers
)

// The patterns from here on match NAME=value.
var (
	literal = anyOf(`^[^=]*=(\d*|true|false|yes|no|on|off|null|none)[,}\]]*$`)
	// Most clients would not connect to these, but one of Redis or a database takes them for a server.
	incomplete = anyOf(
		`^[^=]*=[\w.+-]+@[\w.-]+\.[a-z]+$`,            // an email address
		`^[^=]*=((0\.0\.0\.0|\[?::\]?)(:\d+)?|:\d+)$`, // all interfaces, on which a service listens
		`^[^=]*=[a-z]+://$`,                           // memory:// and the like
		`^[^=]*(ur[il]|endpoint)=[\w-]*/[\w./-]*$`,    // the path of a page
		`^[^=]*(host|url)_path=[\w./-]*$`,
	)
	ofStore = anyOf(`redis|valkey|postgres|mysql|^pg|(^|[_./])(db|database)[_.]`)
	// These may contain a URL, but are no address by themselves.
	ordinary = anyOf(
		`^([^=]*[_./-])?(image|tag|registry|password|basic_auth|key|version|arch|os|dir|home|prefix|scheme|timeout)=`,
		`^([^=]*[_./-])?(email_host_user|(allowed|trusted)_hosts|(from|mac)_address)=`,
		`^(app|web)_server=`, `^host(name)?=[\w.-]*$`,
		// Where a service listens.
		`^(listen|bind)(_addr(ess)?)?=`,
		`^([^=]*/-[D-])?((server|https?|grpc|metrics|app|phx|flask_run|uvicorn|java\.rmi\.server)[_.])?`+
			`(listen|bind|(listen_|bind_)?(host(name)?|addr(ess)?))=(127\.0\.0\.1|localhost)$`,
	)
)

// isNoAddress reports whether a variable arrives as it is.
func isNoAddress(name, value string) bool {
	variable := name + "=" + value
	return toolchain.MatchString(name) || literal.MatchString(variable) ||
		incomplete.MatchString(variable) && !ofStore.MatchString(variable)
}

// isOrdinary reports whether only the URLs and connection strings in a variable are hidden.
func isOrdinary(name, value string) bool { return ordinary.MatchString(name + "=" + value) }
