package service

import "testing"

func TestNamesProject(t *testing.T) {
	for command, want := range map[string]bool{
		"docker compose -p shop up":                       true,
		"docker-compose -f a.yaml --project-name=shop up": true,
		"docker compose -f a.yaml up":                     false,
		"docker compose -f a.yaml run app serve -p 80":    false,
	} {
		if got := namesProject.MatchString(command); got != want {
			t.Errorf("%s: got %t, want %t", command, got, want)
		}
	}
}
