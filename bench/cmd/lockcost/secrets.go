package main

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/internal/redact"
)

// markSecret keeps a flag's value, such as a shell command, out of records and errors.
func markSecret(flag *pflag.Flag) { annotate(flag, keySecret, "true") }

// sensitive reports whether a flag's value may contain a password.
func sensitive(flag *pflag.Flag) bool {
	return annotation(flag, keySecret) != "" || annotation(flag, keyVariable) != ""
}

// safeValues returns the values of a flag with secrets redacted.
func safeValues(flag *pflag.Flag) []string {
	if annotation(flag, keySecret) != "" {
		return []string{redact.Mask}
	}
	values := []string{flag.Value.String()}
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		values = slices.Clone(list.GetSlice())
	}
	if sensitive(flag) {
		for i, value := range values {
			values[i] = redact.Address(value)
		}
	}
	return values
}

// hideInMessages keeps the passwords in further inputs out of all that the command writes to stderr.
func hideInMessages(c *cobra.Command, inputs ...string) {
	if stderr, ok := c.ErrOrStderr().(redact.Writer); ok {
		stderr.Find(inputs...)
	}
}

// safeUsageError returns the message of a usage error without passwords, which may be in a flag that expects none.
func safeUsageError(c *cobra.Command, secrets *redact.Secrets, message string) string {
	var whole []string
	c.Flags().Visit(func(flag *pflag.Flag) {
		if sensitive(flag) || flagvalue.KindOf(flag) == flagvalue.Command {
			whole = append(whole, flag.Value.String())
		}
	})
	return secrets.HideParts(message, whole)
}
