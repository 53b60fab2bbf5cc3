// Package redact keeps passwords out of messages and records.
//
// A user can put an address with a password anywhere, and any error may quote it. So the passwords are looked for in
// the input, where their limits are known, and are then removed from whatever is printed.
package redact

import (
	"cmp"
	"io"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Mask is the text that replaces a secret, as in url.URL.Redacted.
const Mask = "xxxxx"

var urlScheme = regexp.MustCompile(`^\w+://`)

// Address hides the credentials and the parameters of a URL or a MySQL DSN. It does not
// use net/url, because a DSN is not a URL and its password is not escaped.
func Address(address string) string {
	prefix := urlScheme.FindString(address)
	rest := address[len(prefix):]
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		if strings.Contains(rest[:at], "?") {
			return prefix + Mask // the @ may be part of a password parameter
		}
		rest = Mask + rest[at:]
	}
	if base, _, found := strings.Cut(rest, "?"); found {
		rest = base + "?" + Mask
	}
	return prefix + rest
}

// forms match a password in the user's input. The first group is the text to hide, and the second the password in it.
// The rest of the match tells it apart from the same word elsewhere in a message.
var forms = []*regexp.Regexp{
	regexp.MustCompile(`://((?:[^:@/]*:)?(.+))@`),                                // redis://user:password@host
	regexp.MustCompile(`([^\s:=/]*:((?:[^/]|/[^/]).*))@`),                        // user:password@tcp(host)/database
	regexp.MustCompile(`(?i)(?:password|pwd) *= *(('[^']*'|[^&;=]+;|[^\s&;]+))`), // in a query, a variable or for libpq
}

// encodedColon matches the credentials of a URL in which the colon before the password was percent-encoded too. A
// server takes them all for the user's name, and quotes that in its refusal.
var encodedColon = regexp.MustCompile(`://([^:@/]*%3[Aa][^:@/]+)@`)

// spaced matches an input in which a password may contain spaces. In a command, such as curl -H 'A: b' -d @file, a
// colon and a later @ are unrelated.
var spaced = regexp.MustCompile(`^\S*:|(?i:password|pwd) *=`)

// A secret is a password together with the text around it.
type secret struct{ text, masked, password string }

// Secrets are the passwords in the user's input. The zero value has none.
type Secrets struct{ all []secret }

// FromEnvironment returns the passwords in lockcost's environment variables.
func FromEnvironment() *Secrets {
	s := new(Secrets)
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "LOCKCOST_") {
			s.Find(variable)
		}
	}
	return s
}

// Find adds the passwords in some inputs, each of which may be an address, a list of them, or a shell command.
func (s *Secrets) Find(inputs ...string) {
	for _, input := range inputs {
		input = strings.ReplaceAll(input, "@sha256:", "") // image:tag@digest has no password
		// A comma may separate two addresses, or be part of a password.
		texts := slices.Concat(strings.Fields(input), strings.Fields(strings.ReplaceAll(input, ",", " ")))
		if spaced.MatchString(input) {
			texts = append(texts, input)
		}
		for _, text := range texts {
			if match := encodedColon.FindStringSubmatch(text); match != nil {
				if user, err := url.PathUnescape(match[1]); err == nil {
					s.all = append(s.all, secret{text: user, masked: Mask})
				}
			}
			for _, form := range forms {
				for _, at := range form.FindAllStringSubmatchIndex(text, -1) {
					masked := text[at[0]:at[2]] + Mask + text[at[3]:at[1]]
					s.all = append(s.all, secret{text[at[0]:at[1]], masked, text[at[4]:at[5]]})
				}
			}
		}
	}
	// The longest come first, since they may contain others.
	slices.SortStableFunc(s.all, func(a, b secret) int { return cmp.Compare(len(b.text), len(a.text)) })
}

// Hide returns a message without the passwords that it quotes together with their address.
func (s *Secrets) Hide(message string) string {
	for _, secret := range s.all {
		quoted := strconv.Quote(secret.text)
		message = strings.NewReplacer(secret.text, secret.masked, quoted[1:len(quoted)-1], secret.masked).Replace(message)
	}
	return message
}

var word = regexp.MustCompile(`[\pL\pN]+`)

// HideParts is like Hide, for the error of a parser that may have cut a password into pieces. It hides every word of
// a password, wherever it stands. That garbles the message if the password is a word such as "redis", so it leaves out
// the passwords in whole, which are inputs of which no error quotes a piece.
func (s *Secrets) HideParts(message string, whole []string) string {
	var parts []string
	for _, secret := range s.all {
		if !slices.ContainsFunc(whole, func(input string) bool { return strings.Contains(input, secret.text) }) {
			parts = append(parts, word.FindAllString(secret.password, -1)...)
		}
	}
	return word.ReplaceAllStringFunc(s.Hide(message), func(w string) string {
		if slices.Contains(parts, w) {
			return Mask
		}
		return w
	})
}

// Writer hides secrets in each message that is written to Out.
type Writer struct {
	*Secrets
	Out io.Writer
}

func (w Writer) Write(message []byte) (int, error) {
	if _, err := io.WriteString(w.Out, w.Hide(string(message))); err != nil {
		return 0, err
	}
	return len(message), nil
}

// Unwrap returns the Out of a Writer, and any other writer as it is.
func Unwrap(w io.Writer) io.Writer {
	if hiding, ok := w.(Writer); ok {
		return hiding.Out
	}
	return w
}
