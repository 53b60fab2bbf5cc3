package external

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

// sentinelCommands are the commands that the lock client and we send to a
// Sentinel, besides SENTINEL MASTER.
func sentinelCommands(master string) [][]any {
	return [][]any{
		{"sentinel", "get-master-addr-by-name", master},
		{"sentinel", "sentinels", master},
		{"info", "server"},
		{"ping"},
	}
}

// checkSentinelACL names the ACL rules that the Sentinel user lacks. Without them the lock
// client would still work, but would notice a failover late.
func checkSentinelACL(ctx context.Context, r env.Redis, addr string) error {
	c := redis.NewClient(r.SentinelOptions(addr))
	defer c.Close()
	server := "Sentinel at " + addr
	var errs []error
	for _, command := range sentinelCommands(r.MasterName) {
		errs = append(errs, c.Do(ctx, command...).Err())
	}
	errs = append(errs, subscribe(ctx, c))
	var aclRules []string
	for _, err := range errs {
		if err == nil {
			continue
		}
		rule := missingACLRule(err)
		if rule == "" {
			return explain(server, err, r.TLS)
		}
		aclRules = append(aclRules, rule)
	}
	if aclRules == nil {
		return nil
	}
	return fmt.Errorf("%s denies a required command: try ACL SETUSER <user> %s",
		server, strings.Join(aclRules, " "))
}

// subscribe subscribes to the failover events that go-redis uses.
func subscribe(ctx context.Context, c *redis.Client) error {
	s := c.Subscribe(ctx, "+switch-master", "+replica-reconf-done")
	defer s.Close()
	_, err := s.ReceiveTimeout(ctx, replyTimeout)
	return err
}

var deniedCommand = regexp.MustCompile(`'([^']+)' command`)

// missingACLRule returns the rule that would fix a NOPERM error, or "" for other errors.
func missingACLRule(err error) string {
	if !redis.IsPermissionError(err) {
		return ""
	}
	if m := deniedCommand.FindStringSubmatch(err.Error()); m != nil {
		return "+" + m[1]
	}
	if strings.Contains(err.Error(), "channel") {
		return "&+switch-master &+replica-reconf-done"
	}
	return "with a rule for: " + firstLine(err.Error())
}
