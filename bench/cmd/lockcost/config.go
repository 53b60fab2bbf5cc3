package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

// A setting is a flag value from an environment variable or the configuration file.
type setting struct {
	flag   *pflag.Flag
	values []string
	origin string
}

// loadSettings fills in the flags that the command line left unset: first from the
// environment, then from --config.
func loadSettings(c *cobra.Command) error {
	if err := applySettings(c, readVariables(c.Flags())); err != nil || !c.Flags().Changed("config") {
		return err
	}
	settings, err := readConfig(c, c.Flag("config").Value.String())
	if err != nil {
		return err
	}
	return applySettings(c, settings)
}

// applySettings sets each flag that no source of higher precedence has set.
func applySettings(c *cobra.Command, settings []setting) error {
	startsServers := c.Flags().Changed("env") && c.Flag("env").Value.String() != envExternal
	choseEngine := c.Flags().Changed("ledger-engine")
	// If a source of higher precedence has already set --redis or --sentinel, and these settings name a Redis
	// too, they describe another deployment. Skip all of their redisAddressFlags in that case.
	otherRedis := slices.ContainsFunc(settings, func(s setting) bool {
		return s.flag.Changed && (s.flag.Name == "redis" || s.flag.Name == "sentinel")
	})
	for _, s := range settings {
		if s.flag.Changed ||
			startsServers && annotation(s.flag, keyVariable) != "" ||
			s.flag.Name == "ledger" && choseEngine ||
			otherRedis && slices.Contains(redisAddressFlags, s.flag.Name) {
			continue
		}
		if _, repeatable := s.flag.Value.(pflag.SliceValue); !repeatable {
			s.values = []string{strings.Join(s.values, ",")}
		}
		for _, value := range s.values {
			if err := c.Flags().Set(s.flag.Name, value); err != nil {
				return fmt.Errorf("%s: %w", s.origin, flagError(c, err))
			}
		}
		annotate(s.flag, keyOrigin, s.origin)
	}
	return nil
}

// readVariables reads the environment variables that are bound to flags (see externalFlags). Commands that
// inject faults have no such flags, so a variable can never point them at a user's servers.
func readVariables(flags *pflag.FlagSet) (settings []setting) {
	flags.VisitAll(func(flag *pflag.Flag) {
		name := annotation(flag, keyVariable)
		if value := os.Getenv(name); value != "" {
			settings = append(settings, setting{flag, []string{value}, "$" + name})
		}
	})
	return settings
}

// readConfig reads a YAML mapping from flag names to scalars or lists of scalars.
func readConfig(c *cobra.Command, path string) ([]setting, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	var document yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	case document.Content[0].Kind != yaml.MappingNode || !errors.Is(decoder.Decode(new(yaml.Node)), io.EOF):
		return nil, fmt.Errorf(`%s: want one YAML mapping of flags, such as "rate: 500"`, path)
	}
	var settings []setting
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		key := pair[0].Value
		position := fmt.Sprintf("%s:%d", path, pair[0].Line)
		flag := c.Flags().Lookup(key)
		values, ok := scalars(pair[1])
		switch {
		case flag == nil && partnerHasFlag(c, key):
			continue
		case flag == nil || key == "config" || strings.HasPrefix(key, "help"):
			return nil, fmt.Errorf("%s: unknown key %q for lockcost %s", position, redact(key), c.Name())
		case slices.ContainsFunc(settings, func(s setting) bool { return s.flag == flag }):
			return nil, fmt.Errorf("%s: duplicate key %q", position, key)
		case !ok:
			return nil, fmt.Errorf("%s: %s needs a value or a list of values", position, key)
		}
		settings = append(settings, setting{flag, values, key + " in " + position})
	}
	return settings, nil
}

// partners maps each of the two commands that describe a user's service to the other. One file can serve both, so each
// ignores the keys that only its partner knows.
var partners = map[string]string{"review": "check", "check": "review"}

func partnerHasFlag(c *cobra.Command, name string) bool {
	return slices.ContainsFunc(c.Root().Commands(), func(other *cobra.Command) bool {
		return other.Name() == partners[c.Name()] && other.Flags().Lookup(name) != nil
	})
}

// scalars returns the text of a YAML scalar, or of each scalar in a non-empty list.
func scalars(node *yaml.Node) (values []string, ok bool) {
	var value string
	if node.Decode(&value) == nil {
		return []string{value}, node.ShortTag() != "!!null"
	}
	err := node.Decode(&values)
	return values, err == nil && len(values) > 0
}
