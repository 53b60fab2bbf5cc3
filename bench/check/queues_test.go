package check

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockcost/env/envtest"
)

// queued returns the plan for a wallet whose job is in a file under testdata, and needs a framework from Debian.
func queued(t *testing.T, source, framework, only string) Plan {
	t.Helper()
	envtest.Long(t)
	t.Parallel()
	if _, err := os.Stat(framework); err != nil {
		envtest.Missing(t, framework+" is not installed: run make check-deps")
	}
	source, err := filepath.Abs(filepath.Join("testdata", source))
	if err != nil {
		t.Fatal(err)
	}
	p := wallet(t, "deposit", only)
	asJob(&p)
	p.Setup += "\necho 'APP=" + source + "' >> $LOCKCOST_ENV_FILE"
	return p
}

// Celery sends heartbeats all the time, and has its default settings here.
func TestRun_Celery(t *testing.T) {
	envtest.Weekly(t) // TestRun_Sidekiq has a real queue too
	p := queued(t, "celery", "/usr/lib/python3/dist-packages/celery", "holder-killed")
	p.Start = `cd "$APP"; /usr/bin/python3 -B -m celery -A app worker --concurrency 2 & /usr/bin/python3 -B app.py`
	p.Request, p.Recovery = "./wallet ask /$ID", 10*time.Second
	if result := expect(t, p); !result.Asynchronous {
		t.Errorf("the worker was not noticed: %q", result.Inferred)
	}
}

// Sidekiq has no port, polls at random times, and may give both jobs to the threads of one instance.
func TestRun_Sidekiq(t *testing.T) {
	p := queued(t, "sidekiq", "/usr/bin/sidekiq", "no-lock")
	const redis = "REDIS_URL=redis://$LOCKCOST_REDIS "
	p.Start = redis + `/usr/bin/sidekiq -r "$APP/app.rb" -C "$APP/sidekiq.yml"`
	p.Request = redis + `/usr/bin/ruby "$APP/app.rb" $ID`
	expect(t, p, "no-lock/done-twice")
}
