package client

import "net/http"

// succeeded reports whether a response says that its request was served. A redirect does not.
func succeeded(resp *http.Response) bool { return resp.StatusCode < http.StatusMultipleChoices }

// lostWrite returns the error for a write that a redirect has turned into a read, or else nil. Nodes send
// no redirects, but a proxy may, as from http to https. net/http follows a 301, 302 or 303 with a GET,
// whose success would pass for that of the write. The check comes after the fact, because the
// http.Client and its CheckRedirect may be the program's own.
func lostWrite(req *http.Request, resp *http.Response) error {
	for last := resp.Request; last != nil && last.Response != nil; last = last.Response.Request {
		redirect := last.Response
		if last.Method != req.Method && redirect.Request.Method == req.Method {
			p := newProblem(redirect.StatusCode, redirect.Header, nil)
			p.Detail = "the write was redirected to " + last.URL.Scheme + "://" + last.URL.Host + ", and not sent there: give the nodes' own addresses"
			return p
		}
	}
	return nil
}
