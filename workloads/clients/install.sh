#!/bin/sh
# Installs the lock libraries and their adapters in the user's cache directory.
# Versions are pinned in pom.xml, requirements.txt, package.json and go.mod.
# Unchanged languages are skipped. A failed installation is fatal only in CI.
set -u
cd "$(dirname "$0")"
here=$PWD
deps=$(cd ../../env && pwd)/deps.sh
cache=${XDG_CACHE_HOME:-$HOME/.cache}/lockcost/clients
mkdir -p "$cache"

java() {
	sh "$deps" mvn=maven javac=default-jdk-headless &&
		mvn -B -q dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=lib &&
		javac -cp 'lib/*' -d classes ./*.java &&
		jar cf lib/adapters.jar -C classes . || return
	# A class data sharing archive saves a quarter of the CPU time of each start, and fault trials start many JVMs.
	# Redisson has loaded most of its classes when it fails to connect. Java also runs without the archive.
	printf 'singleServerConfig: {address: "redis://127.0.0.1:1", retryAttempts: 0}\n' >archive.yaml
	LOCKCOST_CLIENT_CONFIG=archive.yaml LOCKCOST_REDIS=127.0.0.1:1 LOCKCOST_DB=0 LOCKCOST_TTL_MS=1000 \
		command java -XX:ArchiveClassesAtExit=classes.jsa -cp 'lib/*' Redisson </dev/null >/dev/null 2>&1 || :
}

python() {
	python3 -c 'import ensurepip' 2>/dev/null ||
		sh "$deps" python3=python3 /var/lib/dpkg/info/python3-venv.list=python3-venv || return
	python3 -m venv venv && venv/bin/python -m pip install -q --disable-pip-version-check -r requirements.txt
}

node() {
	sh "$deps" node=nodejs npm=npm && npm install --silent --no-audit --no-fund --no-package-lock
}

go() {
	command go build -C "$here/go" -o "$PWD/rueidislock" . && cp "$here/../../go.mod" built-with
}

# Build in a temporary directory, so that a failure leaves the old installation.
missing=""
trap 'rm -rf "$cache"/*.$$' EXIT
trap 'exit 130' HUP INT TERM
for language in java python node go; do
	new=$cache/$language.$$
	changed=""
	for file in "$language"/*; do
		cmp -s "$file" "$cache/$file" || changed=yes
	done
	# For Go, the library's version is in go.mod, which is not in that directory.
	[ "$language" != go ] || cmp -s ../../go.mod "$cache/go/built-with" || changed=yes
	[ -n "$changed" ] || continue
	echo "Installing the lock clients in $language" >&2
	cp -R "$language" "$new"
	if (cd "$new" && $language) >&2; then
		rm -rf "${cache:?}/$language"
		mv "$new" "$cache/$language"
	else
		rm -rf "$new"
		missing="$missing $language"
	fi
done
[ -z "$missing" ] || {
	echo "Lock clients that could not be installed:$missing" >&2
	[ -z "${CI:-}" ]
}
