package main

import "errors"

// Exit statuses. Scripts depend on them. For a command that has measured something, measurement.end chooses the status.
const (
	exitOK           = 0
	exitFailed       = 1
	exitUsage        = 2
	exitInconclusive = 3 // done, but a result is missing or the system was saturated
	exitViolation    = 4 // wrong data, a lost lock or a missed SLO
	exitInterrupted  = 130
)

// statusError is an error with an exit status. If the embedded error is nil, the program exits without a message.
type statusError struct {
	status int
	error
}

func (e *statusError) Unwrap() error { return e.error }

// usage marks an error as wrong usage; nil stays nil.
func usage(err error) error {
	if err == nil {
		return nil
	}
	return &statusError{exitUsage, err}
}

// inconclusive returns an error with exit status 3, or nil if reason is empty.
func inconclusive(reason string) error {
	if reason == "" {
		return nil
	}
	return &statusError{exitInconclusive, errors.New(reason)}
}

// violation returns an error with exit status 4 whose message is the anomalies followed by err. If
// there are no anomalies, it returns err.
func violation(anomalies string, err error) error {
	if anomalies == "" {
		return err
	}
	return &statusError{exitViolation, errors.Join(errors.New(anomalies), err)}
}
