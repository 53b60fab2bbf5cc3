#!/bin/sh
# Installs the missing packages: deps.sh PROGRAM-OR-FILE=PACKAGE...
# It uses apt if it is root or may use sudo. Otherwise it says what to install.
# It is for contributors, and it fails rather than remove a package.
set -eu

# missing_packages prints the packages whose program or file is missing.
missing_packages() {
	for want in "$@"; do
		thing=${want%%=*}
		case $thing in
		/*) ls -d $thing >/dev/null 2>&1 && continue ;; # the file may be a pattern
		*) (PATH="$PATH:/usr/sbin:/sbin" && command -v "$thing" >/dev/null) && continue ;;
		esac
		printf ' %s' "${want#*=}"
	done
}

missing=$(missing_packages "$@")
[ -n "$missing" ] || exit 0

if [ "${APT:-1}" = 0 ] || ! command -v apt-get >/dev/null; then
	echo "Missing:$missing (Debian's names). Install them with your system's package manager." >&2
	exit 1
fi
if [ "$(id -u)" = 0 ]; then
	as_root=""
elif command -v sudo >/dev/null && sudo -n true 2>/dev/null; then
	as_root="sudo -n"
else
	echo "Missing:$missing. Run: sudo apt-get update && sudo apt-get install --no-remove --no-install-recommends$missing" >&2
	exit 1
fi
echo "Installing:$missing" >&2

# The packages start services that nobody asked for. A policy forbids that
# during the installation, and they are disabled for the next boot. One shell
# does everything that needs root, so that it can remove the policy however long
# the installation takes.
#
# A new machine may be updating its package lists itself. apt does not wait for
# their lock, so we do, for up to five minutes. If the lists cannot be updated,
# the old ones may be good enough.
$as_root sh -eu -c '
	policy=/usr/sbin/policy-rc.d
	if [ ! -e $policy ] && [ ! -L $policy ]; then
		trap "rm -f $policy" EXIT
		trap "exit 129" HUP
		trap "exit 130" INT
		trap "exit 143" TERM
		printf "#!/bin/sh\nexit 101\n" >$policy
		chmod 755 $policy
	fi
	export DEBIAN_FRONTEND=noninteractive
	apt="apt-get -q -o DPkg::Lock::Timeout=300"
	tries=60
	until output=$(LC_ALL=C $apt update 2>&1); do
		case $output in *"Could not get lock"*) tries=$((tries - 1)) ;; *) tries=0 ;; esac
		[ $tries -gt 0 ] || break
		sleep 5
	done
	[ -z "$output" ] || printf "%s\n" "$output" >&2
	$apt install -y --no-remove --no-install-recommends "$@" >&2
	for package in "$@"; do
		! command -v systemctl >/dev/null || systemctl disable "$package" >/dev/null 2>&1 || :
	done
' sh $missing

still=$(missing_packages "$@")
if [ -n "$still" ]; then
	echo "Still missing after its installation:$still. Is it in another package on this system?" >&2
	exit 1
fi
