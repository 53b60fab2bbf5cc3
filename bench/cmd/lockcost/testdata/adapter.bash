# A lock client with a fixed TTL. With the argument "del", its release does not check the owner.
exec 3<>"/dev/tcp/${LOCKCOST_REDIS/://}"
redis() { printf '%s\r\n' "$*" >&3 && read -r reply <&3 && [[ $reply == +OK* || $reply == :1* ]]; }

release="return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"
[[ $1 == del ]] && release="return redis.call('DEL', KEYS[1])"

echo - ready
while read -r id command worker key _; do
	case $command in
	acquire) redis SET "$key" "$$.$worker" NX PX "$LOCKCOST_TTL_MS" && echo "$id granted" || echo "$id held" ;;
	release) redis EVAL "\"$release\"" 1 "$key" "$$.$worker" && echo "$id released" || echo "$id lost" ;;
	*) echo "$id done" ;;
	esac
done
