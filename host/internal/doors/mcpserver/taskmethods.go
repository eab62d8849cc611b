package mcpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// The revision 2025-11-25 has tasks in its core, and the client asks for one. Later revisions have them as
// an extension, and the server decides. The SDK has neither form.
const (
	tasksExtension = "io.modelcontextprotocol/tasks"
	// taskMark in a request's _meta stands for its parameter task, which the SDK drops.
	taskMark = "snakepit/task"
)

type taskParams struct {
	mcp.ParamsBase

	TaskID         string        `json:"taskId"`
	InputResponses taskResponses `json:"inputResponses"`
}

// taskResponses ignores the responses under keys that no question has, whatever their form.
type taskResponses mcp.InputResponseMap

func (r *taskResponses) UnmarshalJSON(text []byte) error {
	var byKey map[string]json.RawMessage
	if err := json.Unmarshal(text, &byKey); err != nil {
		return err
	}
	maps.DeleteFunc(byKey, func(key string, _ json.RawMessage) bool {
		_, err := strconv.Atoi(key)
		return err != nil
	})
	return json.Unmarshal(encode(byKey), (*mcp.InputResponseMap)(r))
}

// markTask adds taskMark to a call with the parameter task, and reports whether it has done so.
func markTask(r *jsonrpc.Request) bool {
	if r.Method != "tools/call" || !bytes.Contains(r.Params, []byte(`"task"`)) {
		return false
	}
	var params struct {
		Task *struct{}       `json:"task"`
		Meta json.RawMessage `json:"_meta"`
	}
	if json.Unmarshal(r.Params, &params) != nil || params.Task == nil {
		return false
	}
	r.Params = encode(extend(r.Params, object{"_meta": extend(params.Meta, object{taskMark: true})}))
	return true
}

func relatedTask(id string) object {
	return object{"io.modelcontextprotocol/related-task": object{"taskId": id}}
}

// withTasks turns calls into tasks, and tells clients of older revisions which calls can be tasks.
func (s *server) withTasks(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		c := clientOf(ctx)
		if p, ok := r.GetParams().(*mcp.CallToolParamsRaw); ok {
			isAsked := !c.stateless && c.meta[taskMark] != nil
			if isAsked || (c.hasTasks && p.RequestState == "" && s.isTask(p.Name)) {
				return s.createTask(ctx, p)
			}
		}
		result, err := next(ctx, method, r)
		if err != nil || c.stateless {
			return result, err
		}
		return s.announceTasks(result), nil
	}
}

func (s *server) isTask(name string) bool {
	t, _ := s.find(toolhints.Tool, name)
	return toolhints.Of(t.Tool).Task
}

func (s *server) announceTasks(result mcp.Result) mcp.Result {
	switch r := result.(type) {
	case *mcp.InitializeResult:
		tasks := object{"cancel": object{}, "requests": object{"tools": object{"call": object{}}}}
		capabilities := extend(r.Capabilities, object{"tasks": tasks})
		delete(capabilities, "extensions")
		return &rawResult{members: extend(r, object{"capabilities": capabilities})}
	case *mcp.ListToolsResult:
		tools := make([]any, len(r.Tools))
		for i, tool := range r.Tools {
			tools[i] = tool
			if s.isTask(tool.Name) {
				tools[i] = extend(tool, object{"execution": object{"taskSupport": "optional"}})
			}
		}
		r.Tools = nil
		return &rawResult{members: extend(r, object{"tools": tools})}
	}
	return result
}

func (s *server) createTask(ctx context.Context, p *mcp.CallToolParamsRaw) (mcp.Result, error) {
	tool, _ := s.find(toolhints.Tool, p.Name)
	if !toolhints.Of(tool.Tool).Task {
		return nil, &jsonrpc.Error{Code: jsonrpc.CodeInvalidRequest, Message: fmt.Sprintf("%.80q is no tool with @tool(task=True); call it without a task", p.Name)}
	}
	t, err := s.startTask(ctx, tool, p)
	if err != nil {
		return nil, protocolError(mcptool.Failed(err))
	}
	state := t.describe(&mcptool.News{Updated: time.Now()})
	if !t.client.stateless {
		return &rawResult{members: object{"task": state}}, nil
	}
	state["resultType"] = "task"
	return &rawResult{members: state}, nil
}

func (s *server) addTaskMethods() {
	for method, serve := range map[string]func(context.Context, task, *taskParams) (object, error){
		"tasks/get": getTask, "tasks/update": updateTask, "tasks/cancel": cancelTask, "tasks/result": awaitTask,
	} {
		// This fails only for a method that the SDK has itself, which the tests of tasks would show.
		_ = mcp.AddReceivingCustomMethod(s.mcp, method, func(ctx context.Context, _ *mcp.ServerSession, p *taskParams) (*rawResult, error) {
			if p == nil {
				return nil, invalidParams("%s needs a taskId", method)
			}
			c := clientOf(ctx)
			if c.stateless && method == "tasks/result" {
				return nil, &jsonrpc.Error{Code: jsonrpc.CodeMethodNotFound, Message: "in this revision tasks/get has the result"}
			}
			t, err := s.taskOf(c, p)
			if err != nil && c.stateless && !c.hasTasks { // A client that has a task's id is served without the declaration.
				return nil, errUndeclared(method+" needs the extension "+tasksExtension, object{"extensions": object{tasksExtension: object{}}})
			}
			if err != nil {
				return nil, err
			}
			members, err := serve(ctx, t, p)
			if err == nil && t.client.stateless {
				members["resultType"] = "complete"
			}
			return &rawResult{members: members}, err
		})
	}
}

func getTask(ctx context.Context, t task, _ *taskParams) (object, error) {
	news, err := t.look(ctx, mcptool.Visit{})
	if err != nil {
		return nil, err
	}
	state := t.describe(news)
	switch {
	case !t.client.stateless:
	case len(news.Questions) > 0:
		state["inputRequests"] = inputRequests(news.Questions)
	case state["status"] == "completed":
		state["result"] = extend(t.result(ctx, news.End), object{"resultType": "complete"})
	}
	return state, nil
}

func updateTask(ctx context.Context, t task, p *taskParams) (object, error) {
	_, err := t.look(ctx, mcptool.Visit{Answers: answersOf(mcp.InputResponseMap(p.InputResponses))})
	return object{}, err
}

func cancelTask(ctx context.Context, t task, _ *taskParams) (object, error) {
	before, err := t.look(ctx, mcptool.Visit{})
	if err != nil {
		return nil, err
	}
	if before.End != nil && !t.client.stateless {
		return nil, invalidParams("the task is %s already", t.status(before))
	}
	after, err := t.look(context.WithoutCancel(ctx), mcptool.Visit{Cancel: true})
	if err != nil || t.client.stateless {
		return object{}, err
	}
	return t.describe(after), nil
}

func awaitTask(ctx context.Context, t task, _ *taskParams) (object, error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() { // In these revisions the SDK doesn't end a request whose connection is lost.
		select {
		case <-t.client.gone:
			cancel()
		case <-ctx.Done():
		}
	})
	end, err := t.await(ctx)
	if err != nil {
		return nil, err
	}
	return extend(t.result(ctx, end), object{"_meta": relatedTask(t.task)}), nil
}
