package report

import "regexp"

// secrets match passwords in addresses and settings. Records never contain any, but
// people may write them into notes, labels and errors.
var secrets = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`([A-Za-z][A-Za-z0-9+.-]*://[^\s/:@"'<>]*):[^\s/"'<>]*@`), "$1:***@"},
	{regexp.MustCompile(`([^\s:@/"'<>,;]+):[^\s"'<>]+@(tcp|unix)\(`), "$1:***@$2("},
	{regexp.MustCompile(`((?:requirepass|masterauth|auth-pass|sentinel-pass)[ =]|(?:password|passwd|pwd)=)[^\s"'<>,;&]+`),
		"$1***"},
}

// redactPasswords replaces passwords with ***.
func redactPasswords(text []byte) []byte {
	for _, s := range secrets {
		text = s.pattern.ReplaceAll(text, []byte(s.replacement))
	}
	return text
}
