package main

// These structs are the arguments of the functions in the folder shapes.

type countArguments struct {
	Count int `json:"count"`
}

type orderArguments struct {
	Order order `json:"order"`
}

type ordersArguments struct {
	Orders []order `json:"orders"`
}

type vectorsArguments struct {
	Vectors [][]float64 `json:"vectors"`
}

type textsArguments struct {
	Texts []string `json:"texts"`
}

type textArguments struct {
	Text string `json:"text"`
}

type paymentArguments struct {
	Payment payment `json:"payment"`
}

type chatArguments struct {
	Model       string        `json:"model"`
	Messages    []chatMessage `json:"messages"`
	Temperature float64       `json:"temperature"`
}

type searchArguments struct {
	Query string `json:"query"`
	Size  int    `json:"size"`
}

type threadArguments struct {
	Root comment `json:"root"`
}

type seriesArguments struct {
	Metric string        `json:"metric"`
	Points []seriesPoint `json:"points"`
}

type placeArguments struct {
	Latitude  float64 `json:"latitude"`
	Longitude float64 `json:"longitude"`
}

type mailArguments struct {
	Mail mail `json:"mail"`
}

type spansArguments struct {
	Spans []traceSpan `json:"spans"`
}

type catalogArguments struct {
	Products []product `json:"products"`
}
