package gengo

import (
	"fmt"
	"strings"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// jobsCode writes the methods for stored jobs. It declares nothing else, so no name of the package can clash.
func (f *file) jobsCode(methods []*method) string {
	f.imports["errdefs"] = true
	var code strings.Builder
	for _, m := range methods {
		if m.input == "" {
			code.WriteString(m.submitCode() + m.resultCode() + m.argsCode())
		}
	}
	return code.String() + jobReadersCode
}

func (m *method) submitCode() string {
	parameters, args, options := m.callParts()
	doc := comment(fmt.Sprintf("%s_Submit stores a job that calls the tool %s, as [snakepit.Submit] does.", m.name, m.tool.Name))
	return doc + fmt.Sprintf("func (c *Client) %s_Submit(%s, plan snakepit.Plan, opts ...snakepit.CallOption) (*snakepit.Job, error) {\n"+
		"return snakepit.Submit(ctx, c.caller, %q, %s, plan, c.options(%s)...)\n}\n\n", m.name, parameters, m.tool.Name, args, options)
}

func (m *method) resultCode() string {
	doc := comment(fmt.Sprintf("%s_Result waits for a job of [Client.%[1]s_Submit], as [snakepit.Job.Result] does.", m.name))
	head := doc + fmt.Sprintf("func (c *Client) %s_Result(ctx context.Context, id string, opts ...snakepit.CallOption) ", m.name)
	result := m.result
	if m.tool.Stream {
		result = "[]" + result
	} else if m.types.Result.Kind == tooltypes.None {
		return head + fmt.Sprintf("error {\nreturn c.jobResult(ctx, %q, id, nil, opts)\n}\n\n", m.tool.Name)
	}
	return head + fmt.Sprintf("(%s, error) {\nvar out %[1]s\nerr := c.jobResult(ctx, %q, id, &out, opts)\nreturn out, err\n}\n\n", result, m.tool.Name)
}

func (m *method) argsCode() string {
	if m.args == "" {
		return ""
	}
	doc := comment(fmt.Sprintf("%s_Args reads the arguments in the record of a job of the tool %s.", m.name, m.tool.Name))
	return doc + fmt.Sprintf("func (c *Client) %s_Args(ctx context.Context, id string) (%s, error) {\n"+
		"var args %[2]s\nerr := c.jobArgs(ctx, %q, id, &args)\nreturn args, err\n}\n\n", m.name, m.args, m.tool.Name)
}

const jobReadersCode = `// jobOf refuses a job of another tool.
func (c *Client) jobOf(ctx context.Context, tool, id string) (*snakepit.Job, error) {
	job, err := snakepit.FindJob(ctx, c.caller, id)
	if err == nil && job.Tool != tool {
		return nil, errdefs.New(errdefs.Conflict, "job %q calls the tool %s, not %s", id, job.Tool, tool)
	}
	return job, err
}

func (c *Client) jobArgs(ctx context.Context, tool, id string, out any) error {
	job, err := c.jobOf(ctx, tool, id)
	if err != nil {
		return err
	}
	record, err := job.Record(ctx)
	if err != nil {
		return err
	}
	return record.Args(out, c.opts...)
}

// jobResult keeps the options for waiting and decoding.
func (c *Client) jobResult(ctx context.Context, tool, id string, out any, opts []snakepit.CallOption) error {
	job, err := c.jobOf(ctx, tool, id)
	if err != nil {
		return err
	}
	all := snakepit.Apply(c.options(opts))
	return job.Result(ctx, out, func(o *snakepit.CallOptions) {
		o.Timeout, o.OnProgress, o.Loan, o.Rules = all.Timeout, all.OnProgress, all.Loan, all.Rules
	})
}
`
