package service

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"lockcost/bench/check/internal/provider"
	"lockcost/env"
	"lockcost/env/userfile"
)

// The files in a Deployment's private directory.
const (
	sharedFile  = "env" // the commands append lines of the form NAME=value to it
	composeFile = "compose.yaml"
)

// variables returns what lockcost tells a command that uses a network, and the port of an instance. id may be "".
func (s *Deployment) variables(n *network, in *Instance, id string) map[string]string {
	all := maps.Clone(n.addresses)
	all["PORT"], all["ID"], all["LOCKCOST_WEBHOOK_SECRET"] = in.port, id, provider.WebhookSecret
	return all
}

// containerVariables returns the variables that an instance needs even in a container.
func (s *Deployment) containerVariables(n *network, in *Instance, id string) map[string]string {
	all := s.variables(n, in, id)
	maps.Copy(all, n.https.Variables(s.inherited.getenv, s.allowed.hosts...))
	return all
}

// environ returns the whole environment of a command, given lockcost's variables and its Compose project.
func (s *Deployment) environ(variables map[string]string, p project) []string {
	all := s.shared()
	all["PATH"] = cmp.Or(all["PATH"], s.path)
	for name := range all {
		if _, reserved := variables[name]; !reserved {
			continue
		}
		message := "$LOCKCOST_ENV_FILE sets " + name + ", which lockcost sets itself"
		if strings.EqualFold(name, "NO_PROXY") {
			message += "; name those hosts in --allow"
		}
		s.fail(&OutputError{Message: message, Usage: true})
	}
	maps.Copy(all, variables)
	all["LOCKCOST_ENV_FILE"] = filepath.Join(s.private, sharedFile)
	all["LOCKCOST_COMPOSE_FILE"] = filepath.Join(s.private, composeFile)
	all["COMPOSE_PROJECT_NAME"] = p.name
	return env.WithVariables(s.inherited.passed, all)
}

var assignment = regexp.MustCompile(`^([A-Za-z_]\w*)=(.*)$`)

// shared returns the variables that the commands have written to $LOCKCOST_ENV_FILE so far.
func (s *Deployment) shared() map[string]string {
	text, err := userfile.Read(filepath.Join(s.private, sharedFile))
	if !errors.Is(err, userfile.ErrTooLarge) { // it exists once a command has written to it
		err = provider.RefuseLiveKey("$LOCKCOST_ENV_FILE", string(text))
	}
	if err != nil {
		s.fail(&OutputError{Message: err.Error(), Usage: true})
		return map[string]string{}
	}
	variables := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if match := assignment.FindStringSubmatch(strings.TrimSpace(line)); match != nil {
			variables[match[1]] = match[2]
		} else if strings.TrimSpace(line) != "" {
			s.fail(&OutputError{Message: "each line in $LOCKCOST_ENV_FILE must be NAME=value, without export", Usage: true})
		}
	}
	return variables
}

var settingsFile = regexp.MustCompile(`^\.env|\.(env|ya?ml|json|toml|ini|properties)$`)

// refuseLiveKeys looks for a live Stripe key in everything from which the service is likely to get its settings.
func (d Description) refuseLiveKeys() error {
	places := d.scripts()
	for _, variable := range d.inherit(os.Environ()).passed {
		name, value, _ := strings.Cut(variable, "=")
		places = append(places, script{"$" + name, value})
	}
	for _, pattern := range []string{"*", "config/*", "src/main/resources/*", "*/.env*", "*/*/.env*"} {
		names, _ := fs.Glob(os.DirFS(cmp.Or(d.Dir, ".")), pattern) // the patterns are valid
		for _, name := range names {
			name = filepath.Join(d.Dir, name)
			if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && info.Size() < maxOutput &&
				settingsFile.MatchString(info.Name()) {
				text, _ := os.ReadFile(name)
				places = append(places, script{name, string(text)})
			}
		}
	}
	for _, place := range places {
		if err := provider.RefuseLiveKey(place.name, place.text); err != nil {
			return err
		}
	}
	return nil
}
