package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (a API) methodRoutes() (routes []web.Route) {
	for pattern, method := range policy.Routes() {
		serve := func(w http.ResponseWriter, r *http.Request) error { return a.invoke(w, r, method) }
		routes = append(routes, web.Route{Pattern: pattern, Role: rpc.RoleOf(method), Serve: serve})
	}
	return append(routes, web.Route{Pattern: "GET /v1/forms", Role: access.Any, Serve: a.listForms})
}

// invoke answers a request by a method of the gRPC API, within the request's own timeout.
func (a API) invoke(w http.ResponseWriter, r *http.Request, method string) error {
	req := &request{query: r.URL.Query()}
	if err := req.readTimeout(r.Header); err != nil {
		return err
	}
	ctx, cancel := req.bound(r.Context())
	defer cancel()
	answer, err := a.RPC.Invoke(ctx, method, func(m proto.Message) error { return readMessage(r, m) })
	if err != nil {
		return err
	}
	text, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(answer)
	if err != nil {
		return err
	}
	return web.WriteJSON(w, json.RawMessage(text))
}

// readMessage fills a request from the body, and then from the path and the query.
func readMessage(r *http.Request, m proto.Message) error {
	text, err := jsonText(r, web.Body(r))
	if err != nil {
		return err
	}
	if err := protojson.Unmarshal(text, m); err != nil {
		return web.Refusal(http.StatusBadRequest, "the body: %.200v", err)
	}
	for _, name := range []string{"pool", "worker", "session"} {
		if value := r.PathValue(name); value != "" {
			field := m.ProtoReflect().Descriptor().Fields().ByTextName(name)
			m.ProtoReflect().Set(field, protoreflect.ValueOfString(strings.ToValidUTF8(value, "?")))
		}
	}
	if list, ok := m.(*snakepitv1.ListSessionsRequest); ok {
		return readPage(r.URL.Query(), list)
	}
	return nil
}

func readPage(query url.Values, list *snakepitv1.ListSessionsRequest) error {
	limit, err := numberIn(query, "limit")
	proto.Merge(list, &snakepitv1.ListSessionsRequest{Pool: query.Get("pool"), Search: query.Get("search"), After: query.Get("after"), Limit: limit})
	return err
}

// numberIn returns zero if the query lacks the name.
func numberIn(query url.Values, name string) (uint32, error) {
	n, err := strconv.ParseUint(cmp.Or(query.Get(name), "0"), 10, 31)
	if err != nil {
		return 0, web.Refusal(http.StatusBadRequest, "%s in the query must be a whole number from 0 to 2147483647", name)
	}
	return uint32(n), nil
}
