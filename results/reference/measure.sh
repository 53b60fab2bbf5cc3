#!/usr/bin/env bash
# Measures a reference and replaces the published one. The Makefile in this directory calls it.
#
#	measure.sh DIRECTORY ARGUMENT...    run lockcost with the arguments, and publish the run if it succeeds
#	measure.sh --publish DIRECTORY RUN  publish a run that was inconclusive
#	measure.sh --check                  fail if the code has uncommitted changes
#
# DIRECTORY is relative to results/reference, and RUN to the top of the repository.
set -euo pipefail
shopt -s extglob nullglob
cd "$(dirname "$0")/../.."

lockcost=$PWD/bin/reference/lockcost

fail() {
	printf '%s\n' "$@" >&2
	exit 1
}

# check makes sure that the commit in a record is the code that ran. Documents, golden files and
# the references themselves may differ, so that several references can be made before a commit.
check() {
	local changes
	changes=$(git status --porcelain -- . ':!*.md' ':!*/testdata/*' ':!plots/reference' ':!results/reference') ||
		fail "A reference records its commit, so it can only be made in a Git clone."
	[ -z "$changes" ] || fail "A reference records its commit. Commit or remove these changes first:" "$changes"
}

# measure runs lockcost in the reference's directory, where its configuration files are.
measure() {
	local dir=$1 top=$PWD run status=0
	shift
	check
	go build -buildvcs=false -ldflags "-X lockcost/bench/internal/experiment.commit=$(git rev-parse HEAD)" \
		-o "$lockcost" ./bench/cmd/lockcost
	run=results/$(date -u +%Y%m%dT%H%M%SZ)-${dir##*/}
	mkdir -p "results/reference/$dir"
	echo "lockcost $*"
	(cd "results/reference/$dir" && exec "$lockcost" "$@" --out "$top/$run") || status=$?
	# A run succeeds even if the machine stayed disturbed, but its P99 is then no reference for a lock.
	# A sweep strains the machine on purpose, and its own status says whether that has mattered.
	if [ $status = 0 ] && [ "$1" = run ] && grep -qs DISTURBED "$run/bench.txt"; then status=3; fi
	case $status in
	0) publish "$dir" "$run" ;;
	3) fail "The run is inconclusive, so results/reference/$dir is unchanged. To publish it anyway, run:" \
		"  results/reference/measure.sh --publish $dir $run" ;;
	*) fail "The run ended with status $status, so results/reference/$dir is unchanged." ;;
	esac
}

# publish copies the record, its summary, and the figures that a document shows. Everything else stays
# in the run's directory, which Git ignores.
publish() {
	local dir=$1 run=$2 record file
	record=$(echo "$run"/@(run|failover|review).json)
	[ -n "$record" ] || fail "$run has no record."
	"$lockcost" plot "$run" --quiet >/dev/null

	for file in "$record" "$run"/@(summary.csv|review.md|review.svg|review.html); do
		# An argument may be a file in the user's home directory, whose name should not be published.
		sed "s|=$HOME/|=~/|" "$file" >"results/reference/$dir/${file##*/}"
	done
	# Nobody reads the rounds of a run by eye, and their indentation would be a third of the file.
	file=results/reference/$dir/run.json
	[ ! -f "$file" ] || printf '%s\n' "$(sed 's/^ *//' "$file" | tr -d '\n')" >"$file"
	rm -f "plots/reference/$dir"/*.svg
	for file in "$run"/*.svg; do
		git grep -qF "plots/reference/$dir/${file##*/}" -- '*.md' || continue
		mkdir -p "plots/reference/$dir"
		cp "$file" "plots/reference/$dir"
	done
	update_table "${dir##*/}" "$record"
	echo "Replaced results/reference/$dir. The whole run is in $run."
}

# update_table writes a record's date and commit into the last two cells of its row in README.md.
update_table() {
	local name=$1 record=$2 readme=results/reference/README.md date commit updated
	date=$(awk -F '"' '$2 == "started_at" { print substr($4, 1, 10); exit }' "$record")
	commit=$(awk -F '"' '$2 == "lockcost" { print substr($4, 1, 8); exit }' "$record")
	updated=$(sed "/^| \[\`$name\`\]/s/|[^|]*|[^|]*|\$/| $date | $commit |/" "$readme")
	printf '%s\n' "$updated" >"$readme"
}

case ${1:?usage: make reference NAME=charge} in
--check) check ;;
--publish) publish "$2" "$3" ;;
*) measure "$@" ;;
esac
