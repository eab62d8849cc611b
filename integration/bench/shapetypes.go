package main

import "time"

// These structs mirror the classes in the folder shapes.

type orderLine struct {
	SKU   string  `json:"sku"`
	Count int     `json:"count"`
	Price float64 `json:"price"`
}

type order struct {
	ID       int         `json:"id"`
	Customer string      `json:"customer"`
	Placed   time.Time   `json:"placed"`
	State    string      `json:"state"`
	Note     *string     `json:"note"`
	Lines    []orderLine `json:"lines"`
}

type scoredRow struct {
	ID    int      `json:"id"`
	Name  string   `json:"name"`
	Score float64  `json:"score"`
	Tags  []string `json:"tags"`
}

type postalAddress struct {
	Street     string `json:"street"`
	City       string `json:"city"`
	PostalCode string `json:"postal_code"`
	Country    string `json:"country"`
}

type card struct {
	Brand      string        `json:"brand"`
	LastDigits string        `json:"last_digits"`
	Expires    string        `json:"expires"`
	Billing    postalAddress `json:"billing"`
}

type payment struct {
	ID          string            `json:"id"`
	Amount      string            `json:"amount"`
	Currency    string            `json:"currency"`
	Status      string            `json:"status"`
	Created     time.Time         `json:"created"`
	Card        card              `json:"card"`
	Description *string           `json:"description"`
	Metadata    map[string]string `json:"metadata"`
}

type messagePart struct {
	Type      string         `json:"type"`
	Text      string         `json:"text,omitempty"`
	URL       string         `json:"url,omitempty"`
	Detail    string         `json:"detail,omitempty"`
	Name      string         `json:"name,omitempty"`
	Arguments map[string]any `json:"arguments,omitempty"`
}

type chatMessage struct {
	Role    string        `json:"role"`
	Content []messagePart `json:"content"`
}

type completion struct {
	Model        string      `json:"model"`
	Message      chatMessage `json:"message"`
	FinishReason string      `json:"finish_reason"`
	InputTokens  int         `json:"input_tokens"`
}

type issueUser struct {
	ID        int    `json:"id"`
	Login     string `json:"login"`
	AvatarURL string `json:"avatar_url"`
	IsAdmin   bool   `json:"is_admin"`
}

type issueLabel struct {
	Name        string  `json:"name"`
	Color       string  `json:"color"`
	Description *string `json:"description"`
}

type issue struct {
	Number    int          `json:"number"`
	Title     string       `json:"title"`
	Body      string       `json:"body"`
	State     string       `json:"state"`
	Author    issueUser    `json:"author"`
	Assignees []issueUser  `json:"assignees"`
	Labels    []issueLabel `json:"labels"`
	Comments  int          `json:"comments"`
	CreatedAt time.Time    `json:"created_at"`
	ClosedAt  *time.Time   `json:"closed_at"`
}

type polygon struct {
	Type        string         `json:"type"`
	Coordinates [][][2]float64 `json:"coordinates"`
}

type feature struct {
	Type       string            `json:"type"`
	Geometry   polygon           `json:"geometry"`
	Properties map[string]string `json:"properties"`
}

type featureCollection struct {
	Type     string    `json:"type"`
	Features []feature `json:"features"`
}

type ledgerEntry struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	Booked  string `json:"booked"`
	Amount  string `json:"amount"`
	Balance string `json:"balance"`
	Memo    string `json:"memo"`
}

type seriesPoint struct {
	At    time.Time `json:"at"`
	Value float64   `json:"value"`
}

type seriesSummary struct {
	Metric string    `json:"metric"`
	Count  int       `json:"count"`
	Last   time.Time `json:"last"`
}

type searchHit struct {
	ID         string              `json:"id"`
	Score      float64             `json:"score"`
	Source     map[string]any      `json:"source"`
	Highlights map[string][]string `json:"highlights"`
}

type searchHits struct {
	TookMS int         `json:"took_ms"`
	Total  int         `json:"total"`
	Hits   []searchHit `json:"hits"`
}

type forecastDay struct {
	Day     string    `json:"day"`
	Sky     string    `json:"sky"`
	Low     float64   `json:"low"`
	High    float64   `json:"high"`
	Sunrise time.Time `json:"sunrise"`
	RainMM  *float64  `json:"rain_mm"`
}

type forecast struct {
	Position [2]float64    `json:"position"`
	Zone     string        `json:"zone"`
	Days     []forecastDay `json:"days"`
}

type mailbox struct {
	Address string `json:"address"`
	Name    string `json:"name,omitempty"`
}

type mail struct {
	Sender   mailbox           `json:"sender"`
	To       []mailbox         `json:"to"`
	Subject  string            `json:"subject"`
	Text     string            `json:"text"`
	Headers  map[string]string `json:"headers"`
	Priority string            `json:"priority,omitempty"`
}

type receipt struct {
	ID       string   `json:"id"`
	Accepted []string `json:"accepted"`
}

type attribute struct {
	Key   string `json:"key"`
	Value any    `json:"value"`
}

type traceSpan struct {
	TraceID    string      `json:"trace_id"`
	SpanID     string      `json:"span_id"`
	ParentID   *string     `json:"parent_id"`
	Name       string      `json:"name"`
	Kind       string      `json:"kind"`
	StartNS    int64       `json:"start_ns"`
	EndNS      int64       `json:"end_ns"`
	Attributes []attribute `json:"attributes"`
}

type variant struct {
	SKU     string            `json:"sku"`
	Price   string            `json:"price"`
	Stock   int               `json:"stock"`
	Options map[string]string `json:"options"`
}

type product struct {
	ID       int       `json:"id"`
	Title    string    `json:"title"`
	Status   string    `json:"status"`
	Updated  time.Time `json:"updated"`
	Tags     []string  `json:"tags"`
	Variants []variant `json:"variants"`
	Vendor   *string   `json:"vendor"`
}

type comment struct {
	ID      int       `json:"id"`
	Author  string    `json:"author"`
	Text    string    `json:"text"`
	Votes   int       `json:"votes"`
	Posted  time.Time `json:"posted"`
	Replies []comment `json:"replies"`
}
