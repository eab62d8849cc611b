package safetext

import (
	"regexp"
	"strings"
)

// Mask stands in the place of a secret in what people read.
const Mask = "********"

// minToken is the length from which a user name counts as a token although a password follows it.
const minToken = 16

var (
	// userInfo has the groups scheme, user and password. A password may have any sign but white space.
	// An HTTP URL that was cleaned as a path has a single slash.
	userInfo = regexp.MustCompile(`(?i)^(?:(https?)://?|://)([^\s:/?#\[]*)(?::(\S*))?@`)
	// portAndPath begins what userInfo takes for a password in host:8080/repository@v1.
	portAndPath = regexp.MustCompile(`^\d+[/?#]`)
	// parameter has the value of a query parameter as its group.
	parameter = regexp.MustCompile(`(?i)[?&][\w.-]*(?:token|secret|password|passwd|key|auth|credential|signature|sig)=([^\s&#"']+)`)
	// scheme begins a URL.
	scheme = regexp.MustCompile(`(?i)https?://?|://`)
)

// span is where a secret stands in a text.
type span struct{ start, end int }

// HideCredentials replaces the credentials in a text by Mask.
func HideCredentials(text string) string { return ReplaceCredentials(text, Mask) }

// ReplaceCredentials replaces the credentials in a text by mask.
func ReplaceCredentials(text, mask string) string {
	all := find(text)
	if len(all) == 0 {
		return text
	}
	var b strings.Builder
	done := 0
	for _, s := range all {
		b.WriteString(text[done:s.start])
		b.WriteString(mask)
		done = s.end
	}
	return b.String() + text[done:]
}

// CredentialsIn returns the credentials in a text.
func CredentialsIn(text string) (secrets []string) {
	for _, s := range find(text) {
		secrets = append(secrets, text[s.start:s.end])
	}
	return secrets
}

// find returns the spans of the credentials in their order. No two spans overlap.
func find(text string) (all []span) {
	for _, url := range urls(text) {
		inUserInfo := findInUserInfo(text, url)
		all = append(all, inUserInfo...)
		if len(inUserInfo) > 0 {
			url.start = inUserInfo[len(inUserInfo)-1].end
		}
		for _, m := range parameter.FindAllStringSubmatchIndex(text[url.start:url.end], -1) {
			all = append(all, span{url.start + m[2], url.start + m[3]})
		}
	}
	return all
}

// urls returns the spans from each scheme to the next scheme or white space.
func urls(text string) (all []span) {
	if !strings.Contains(text, ":/") { // The expressions are slow, and few texts need them.
		return nil
	}
	starts := scheme.FindAllStringIndex(text, -1)
	for i, m := range starts {
		url := span{m[0], len(text)}
		if i+1 < len(starts) {
			url.end = starts[i+1][0]
		}
		if space := strings.IndexAny(text[url.start:url.end], " \t\r\n"); space >= 0 {
			url.end = url.start + space
		}
		all = append(all, url)
	}
	return all
}

func findInUserInfo(text string, url span) (all []span) {
	m := userInfo.FindStringSubmatchIndex(text[url.start:url.end])
	if m == nil {
		return nil
	}
	isHTTP := m[2] >= 0
	user := span{url.start + m[4], url.start + m[5]}
	password := span{user.end, user.end}
	if m[6] >= 0 {
		password = span{url.start + m[6], url.start + m[7]}
	}
	if portAndPath.MatchString(text[password.start:password.end]) { // user has the host, after any user name.
		user.end = user.start + max(strings.LastIndexByte(text[user.start:user.end], '@'), 0)
		password.end = password.start
	}
	// A revision or a scope in the path has an @ too. The credentials end at the last @ before the path.
	if at := strings.IndexByte(text[password.start:password.end], '@'); at >= 0 {
		if slash := strings.IndexByte(text[password.start+at:password.end], '/'); slash >= 0 {
			password.end = password.start + strings.LastIndexByte(text[password.start:password.start+at+slash], '@')
		}
	}
	hasPassword := password.end > password.start
	isToken := isHTTP && (!hasPassword || user.end-user.start >= minToken)
	if isToken && user.end > user.start {
		all = append(all, user)
	}
	if hasPassword {
		all = append(all, password)
	}
	return all
}
