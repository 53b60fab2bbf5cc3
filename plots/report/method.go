package report

// term is a word that needs an explanation.
type term struct{ Name, Text string }

// method explains how the numbers were measured.
var method = []term{
	{"Job", "acquire the lock, read the order in the ledger (the SQL database), charge it if it is unpaid, release."},
	{"Load", "open loop: operations start on schedule, whether or not earlier ones have finished. " +
		"This avoids coordinated omission."},
	{"Cost", "in each round the paths take turns in random order. A cost is the difference from the baseline " +
		"in the same round, and its interval comes from the variation between rounds."},
	{"Percentiles", "come from merged histograms and are never averaged."},
	{"Faults", "two clients request every order, the second while the first holds the lock. A fault is injected " +
		"on real servers, and the clients' history and the ledger are checked afterwards."},
	{"Tested", "a fault class is tested once each of its core scenarios has a conclusive trial. " +
		"All paths on one lock service have the same core scenarios."},
	{"Pools", "have enough connections for 99.9 % of the time, by Little's law and a Poisson count, " +
		"or as many as were in use if that is more."},
}
