package results

// Client is what a lock library or a custom client was seen to do on Redis, before the load.
// A field is nil if it could not be observed.
type Client struct {
	Name        string `json:"name"`     // the client's name, with the options of its library
	Waits       *bool  `json:"waits"`    // whether it sends WAIT or WAITAOF for each lock
	LeaseNS     *int64 `json:"lease_ns"` // 0 if its locks never expire
	Renews      *bool  `json:"renews"`
	ChecksOwner *bool  `json:"checks_owner"` // whether its release leaves another holder's lock alone
}
