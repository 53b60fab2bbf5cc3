package external

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// placeholder matches what a template has in place of an address or a part of it: $NAME, ${NAME}, $(command),
// {{ name }}, <name> or [name].
var placeholder = regexp.MustCompile(`(^|[:/@=])(\$[A-Za-z_]\w*($|[:/@&])|\$[{(]|\{\{|<[\w -]+>|\[[\w -]+\]@)`)

// Unexpanded returns advice if one of the addresses seems to have a placeholder, and otherwise nil. A password can look
// like one, so this only explains a failure.
func (p Backend) Unexpanded() error {
	type flag struct {
		name      string
		addresses []string
	}
	flags := []flag{
		{"redis", []string{p.Redis}}, {"sentinel", p.Sentinels}, {"redlock", p.RedlockNodes}, {"ledger", []string{p.Ledger}},
	}
	for service, addresses := range p.Services {
		flags = append(flags, flag{service.Name, addresses})
	}
	for _, flag := range flags {
		if !slices.ContainsFunc(flag.addresses, placeholder.MatchString) {
			continue
		}
		advice := fmt.Sprintf("the address in --%s seems to have a variable or a placeholder, which lockcost does not "+
			"expand: have your shell put the whole address into LOCKCOST_%s", flag.name, strings.ToUpper(flag.name))
		if flag.name == "redis" {
			advice += ", or use --redis-password-file"
		}
		return errors.New(advice)
	}
	return nil
}
