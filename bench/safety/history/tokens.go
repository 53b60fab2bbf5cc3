package history

// RepeatedTokens counts the grants whose fencing token an earlier grant already
// had. Tokens are compared across all orders, because they have a common
// counter. Grants without a token do not count.
//
// The count does not depend on timing: n grants with one token are n-1 repeats.
func RepeatedTokens(ops []Op) int64 {
	seen := make(map[uint64]struct{})
	var repeated int64
	for i := range ops {
		token := ops[i].Token
		if token == 0 || !ops[i].granted() {
			continue
		}
		if _, ok := seen[token]; ok {
			repeated++
		}
		seen[token] = struct{}{}
	}
	return repeated
}
