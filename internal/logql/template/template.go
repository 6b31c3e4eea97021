// Package template runs the templates of line_format and label_format.
//
// The syntax is that of text/template, whose parser this package uses. The evaluator is separate,
// because text/template cannot limit its work, and needs a map of all labels for each event.
//
// Replicas compare their results, so a template is a pure function of its event: it has no clock,
// no zone but UTC, and its limits count steps and bytes, not time. A template cannot call a template,
// and range visits only the items of a JSON value, so the limits on steps and bytes bound its work.
// The exception is a regular expression, which may read the rest of its text again for each match.
// Like a line filter, it ends only with its query; see InterruptOn.
package template

import (
	"errors"
	"fmt"
	"strings"
	"text/template/parse"

	"github.com/dunlindb/dunlin/internal/logql/pattern"
)

// maxDepth limits the nesting of actions and parentheses.
const maxDepth = 32

// Template is safe for concurrent use.
type Template struct {
	body      block
	variables int
	size      int
	usesLine  bool
	done      <-chan struct{}
}

// Environment is the program that a template belongs to.
type Environment interface {
	// Slot returns the index of a label in Event.Labels.
	Slot(label string) int
	// Regexp compiles a regular expression within the program's limits.
	Regexp(expr string) (*pattern.Finder, error)
}

// UsesLine reports whether the template reads Event.Line.
func (t *Template) UsesLine() bool { return t.usesLine }

// Size grows with what an event can cost at worst, on the scale of pattern.Pattern.Size.
// It leaves out the regular expressions.
func (t *Template) Size() int { return t.size }

// InterruptOn makes loops and functions end early, with any result, once done is closed. It must be called before
// the first run.
func (t *Template) InterruptOn(done <-chan struct{}) { t.done = done }

// Compile reads a template. The error names the first construct that is invalid or not supported.
func Compile(text string, env Environment) (*Template, error) {
	const name = "template"
	tree, trees := parse.New(name), map[string]*parse.Tree{}
	tree.Mode = parse.SkipFuncCheck
	if _, err := tree.Parse(text, "", "", trees); err != nil {
		_, message, _ := strings.Cut(strings.TrimPrefix(err.Error(), "template: "), " ") // after the position
		return nil, fmt.Errorf("%.100s", message)
	}
	if len(trees) > 1 || trees[name] != tree {
		return nil, errNamedTemplate
	}
	c := compiler{env: env, template: &Template{}, dot: labelsDot}
	c.template.body = c.block(tree.Root)
	return c.template, c.err
}

var (
	errNamedTemplate = errors.New("define, block and template are not supported: write the text in place")
	errAllLabels     = errors.New("the labels as a whole are not supported: name a label, as in {{.status}}")
)

// labelsDot stands for the dot outside range and with, which is the event's labels.
const labelsDot = -1

// compiler turns a parse tree into statements. It resolves each name, so a run looks nothing up.
type compiler struct {
	env      Environment
	template *Template
	scope    []binding // the innermost last
	dot      int       // the variable that holds the dot, or labelsDot
	depth    int
	err      error // the first; after an error, the results of the methods are meaningless
}

type binding struct {
	name     string
	variable int
}

func (c *compiler) fail(err error) expression {
	if c.err == nil {
		c.err = err
	}
	return &constant{}
}

// enter counts a level of nesting, and reports whether the level is allowed. leave must follow.
func (c *compiler) enter() bool {
	c.depth++
	if c.depth > maxDepth {
		c.fail(fmt.Errorf("it is nested deeper than %d levels: simplify it", maxDepth))
	}
	return c.err == nil
}

func (c *compiler) leave() { c.depth-- }

func (c *compiler) newVariable() int {
	c.template.variables++
	return c.template.variables - 1
}

func (c *compiler) lookUp(name string) int {
	for i := len(c.scope) - 1; i >= 0; i-- {
		if c.scope[i].name == name {
			return c.scope[i].variable
		}
	}
	c.fail(fmt.Errorf("the variable %.40s has no value here: declare it first, as in {{$a := .status}}", name))
	return 0
}

// targets returns the variables that a pipeline declares or assigns.
func (c *compiler) targets(pipe *parse.PipeNode) (variables []int) {
	for _, node := range pipe.Decl {
		name := node.Ident[0]
		if name == "$" {
			c.fail(errAllLabels)
		}
		if !pipe.IsAssign {
			c.scope = append(c.scope, binding{name, c.newVariable()})
		}
		variables = append(variables, c.lookUp(name))
	}
	return variables
}

func (c *compiler) block(list *parse.ListNode) (b block) {
	if list == nil {
		return nil
	}
	for _, node := range list.Nodes {
		b = append(b, c.statement(node))
	}
	return b
}

func (c *compiler) statement(node parse.Node) statement {
	switch node := node.(type) {
	case *parse.TextNode:
		return &output{&constant{textValue(node.Text)}}
	case *parse.ActionNode:
		e := c.pipeline(node.Pipe)
		if len(node.Pipe.Decl) > 0 {
			return &assignment{variable: c.targets(node.Pipe)[0], value: e}
		}
		return &output{e}
	case *parse.IfNode:
		return &condition{c.branch(&node.BranchNode)}
	case *parse.WithNode:
		return &condition{c.branch(&node.BranchNode)}
	case *parse.RangeNode:
		c.template.size += costlySize
		return &loop{c.branch(&node.BranchNode)}
	case *parse.BreakNode:
		return breakLoop
	case *parse.ContinueNode:
		return continueLoop
	}
	c.fail(errNamedTemplate)
	return nil
}

// costlySize is the size of a range or a call, which may take all steps or all bytes of an event.
const costlySize = 2000

// branch compiles if, with and range. The last two give their body a dot of its own.
func (c *compiler) branch(node *parse.BranchNode) (b branch) {
	defer c.leave()
	if !c.enter() {
		return b
	}
	outerScope, outerDot := len(c.scope), c.dot
	b.value = c.pipeline(node.Pipe)
	b.variables = c.targets(node.Pipe)
	b.dot = c.newVariable()
	if node.NodeType != parse.NodeIf {
		c.dot = b.dot
	}
	declared := len(c.scope)
	b.body = c.block(node.List)
	c.scope, c.dot = c.scope[:declared], outerDot
	b.otherwise = c.block(node.ElseList)
	c.scope = c.scope[:outerScope]
	return b
}

// pipeline compiles a | f b | g as g (f b a).
func (c *compiler) pipeline(pipe *parse.PipeNode) (e expression) {
	defer c.leave()
	if !c.enter() {
		return &constant{}
	}
	for _, command := range pipe.Cmds {
		first := command.Args[0]
		name, isCall := first.(*parse.IdentifierNode)
		switch {
		case isCall:
			e = c.call(name.Ident, command.Args[1:], e)
		case e != nil || len(command.Args) > 1:
			e = c.fail(fmt.Errorf("%.40s is not a function, so it takes no arguments", first))
		default:
			e = c.operand(first)
		}
	}
	return e
}

// call compiles a function's call. Piped is its last argument, or nil.
func (c *compiler) call(name string, nodes []parse.Node, piped expression) expression {
	if name == "index" && len(nodes) == 2 && piped == nil && c.isLabels(nodes[0]) {
		if key, isString := nodes[1].(*parse.StringNode); isString && key.Text != "" {
			return label(c.env.Slot(key.Text))
		}
	}
	var arguments []expression
	for _, node := range nodes {
		arguments = append(arguments, c.operand(node))
	}
	if piped != nil {
		arguments = append(arguments, piped)
	}
	if name == "and" || name == "or" {
		if len(arguments) == 0 {
			return c.fail(fmt.Errorf("%s needs arguments, as in {{if %[1]s .a .b}}", name))
		}
		return &logic{stopsAt: name == "or", operands: arguments}
	}
	e, err := newCall(name, arguments, c.env)
	if err != nil {
		return c.fail(err)
	}
	c.template.usesLine = c.template.usesLine || name == "__line__"
	c.template.size += costlySize
	return e
}

func (c *compiler) isLabels(node parse.Node) bool {
	return node.String() == "$" || node.Type() == parse.NodeDot && c.dot == labelsDot
}

func (c *compiler) operand(node parse.Node) expression {
	switch node := node.(type) {
	case *parse.StringNode:
		return &constant{textValue([]byte(node.Text))}
	case *parse.BoolNode:
		return &constant{boolValue(node.True)}
	case *parse.NumberNode:
		return c.number(node)
	case *parse.DotNode:
		return c.path(c.dot, nil)
	case *parse.FieldNode:
		return c.path(c.dot, node.Ident)
	case *parse.VariableNode:
		if node.Ident[0] == "$" {
			return c.path(labelsDot, node.Ident[1:])
		}
		return c.path(c.lookUp(node.Ident[0]), node.Ident[1:])
	case *parse.ChainNode:
		return members(c.operand(node.Node), node.Field)
	case *parse.IdentifierNode:
		return c.call(node.Ident, nil, nil)
	case *parse.PipeNode:
		if len(node.Decl) == 0 {
			return c.pipeline(node)
		}
	}
	return c.fail(fmt.Errorf("%.40s is not supported as a value", node))
}

func (c *compiler) number(node *parse.NumberNode) expression {
	hasFraction := strings.ContainsAny(node.Text, ".eEpP") && !strings.ContainsAny(node.Text, "xX'")
	switch {
	case node.IsInt && !hasFraction:
		return &constant{intValue(node.Int64)}
	case node.IsFloat && hasFraction:
		return &constant{floatValue(node.Float64)}
	}
	return c.fail(fmt.Errorf("the number %.40s is not supported: write a decimal number of 64 bits", node.Text))
}

// path compiles a variable or the labels, and the names that follow, as in $a.b.c.
func (c *compiler) path(from int, names []string) expression {
	switch {
	case from != labelsDot:
		return members(variable(from), names)
	case len(names) == 0:
		return c.fail(errAllLabels)
	case len(names) > 1:
		return c.fail(fmt.Errorf("the label %.40s has no fields: after json, write .%.40s", names[0], strings.Join(names, "_")))
	}
	return label(c.env.Slot(names[0]))
}

// members compiles e.a.b as index e "a" "b".
func members(e expression, names []string) expression {
	if len(names) == 0 {
		return e
	}
	arguments := []expression{e}
	for _, name := range names {
		arguments = append(arguments, &constant{textValue([]byte(name))})
	}
	return &call{function: functions["index"], arguments: arguments}
}
