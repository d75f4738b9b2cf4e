/** Generates the reference of the commands from their table: docs/reference/cli.md, and one page for each first word. */

import { FEATURES } from '../../../src/entry/features.ts'
import {
  type ArgumentSpec,
  type CommandSpec,
  GLOBAL_OPTIONS,
  type GroupSpec,
  NODE,
  type OptionSpec,
  PROGRAM_OPTIONS,
} from '../../../src/tools/cli/command.ts'
import { EXIT_CODES } from '../../../src/tools/cli/exit-codes.ts'
import { formatOption, optionText, usageLine } from '../../../src/tools/cli/help.ts'
import { allTopics, commandsOf, WAYS_TO_RUN } from '../../../src/tools/cli/topics.ts'

const GENERATED = '<!-- Generated from the command table: npx vitest run src/tools/cli/program.test.ts -u -->'

const INTRODUCTION = `This page leads to the page of each command, and describes what all commands have in common: [naming a node](#naming-a-node), [global options](#global-options), [JSON output](#json-output), [signals](#signals) and [exit codes](#exit-codes). In a terminal, \`putnext COMMAND --help\` shows the examples and options of a command.`

const NAMING_A_NODE = `## Naming a node

Many commands act on a running node. Their \`NODE\` argument has one of three forms:

| Form | Example |
| --- | --- |
| The node's name | \`n1\` |
| \`LAB/NODE\`, if several labs have a node with that name | \`pair/n1\` |
| The path of the node's control socket | \`/run/putnext/n1.sock\` |

Commands look for control sockets in the *state directory*, which is the first of these that applies:

1. The directory in \`PUTNEXT_STATE_DIR\`, if that variable is set.
2. \`/run/putnext\`, for root.
3. \`$XDG_RUNTIME_DIR/putnext\`, if that variable is set. A Slurm job skips this rule, because that directory belongs to a login. Putnext recognises a job by \`SLURMD_NODENAME\`.
4. \`putnext-UID\` in the directory for temporary files.

By default, each user therefore sees only the nodes that they started. This also applies to root. If you started a lab with \`sudo\`, use \`sudo\` for the other commands too.`

const OUTPUT = `## JSON output

Commands print data on stdout, and messages on stderr. With \`--json\`, stdout is one JSON document, even if the command fails:

\`\`\`json
{"version": 1, "command": "node status", "ok": true, "exitCode": 0, "result": {}}
{"version": 1, "command": "node status", "ok": false, "exitCode": 1, "error": {"code": "ERR_NOT_FOUND", "message": "...", "hint": "..."}}
\`\`\`

If \`ok\` is false, the document has an \`error\`. [Errors](errors.md) explains the error codes. After a failed check or a failed \`curl -f\`, the document has a \`result\` as well.

\`sim run\` and \`tcp script\` print one JSON object per line while they run. If either command fails, its last line is a document like those above. \`sim run\` also ends with such a document when it succeeds.

## Signals

A signal, a closed pipe and a full disk all end a command in the same way. It stops waiting, removes what it has half made, and exits with a code other than 0:

| Cause | Exit code |
| --- | --- |
| SIGINT (Ctrl-C) | 130 |
| SIGTERM | 143 |
| SIGHUP | 129 |
| the reader of stdout or stderr has left, as in \`putnext ... \\| head\` | 141, without a message |
| the output cannot be written, for example to a full disk | 1, with a message |

A command that has already failed keeps its own code. A second signal ends a command immediately. One signal is enough for a command that is [stuck in a module](node-config.md#when-a-module-never-returns).

A measurement such as \`iperf\` or \`ping\` first prints what it has. With \`--json\`, that is the \`result\`, and \`ok\` is false. A command that changes something, such as \`kv put\`, may have made its change. \`lab down\` finishes its work. \`curl\` renames an unfinished download to \`FILE.partial\`.

For these commands, a signal is the regular end, once they are ready:

| Command | Exit code |
| --- | --- |
| \`node run\`, \`node boot\`, \`serve\`, \`view\`, \`course start\`, \`sim replay --view\`, \`iperf -s\` without \`-1\` | 0 |
| \`nc -l\` | 0, unless it has a TCP connection and no \`-k\` |
| \`lab record\` of a running lab, and \`lab up\` in mode inproc or with \`--pace\`, both without \`--seconds\` | 0, unless the run has failed, or events or measurements are left |
| one that runs your program, such as \`exec\` or \`lab exec\` | that of the program |

A node, a server or a lab in one process keeps running if it cannot write its log. If it has lost results on stdout, it exits with 141 or 1 when it ends.`

/** An argument or option is described once for its page if at least this many of the page's commands have it. */
const SHARED_FROM = 3
/** Longest description of an argument that is simply repeated, in characters. */
const SHORT_TEXT_MAX = 60

type Row = readonly [string, string]

/** Escapes the characters that Markdown would read as HTML or emphasis. Code spans and indented lines stay as they are. */
function prose(text: string): string {
  return text.replace(/^ {4}.*$|`[^`\n]*`|[<*]/gm, found => (found.length === 1 ? `\\${found}` : found))
}

const capitalised = (text: string): string => `${text[0]!.toUpperCase()}${text.slice(1)}`

function table(header: Row, rows: readonly Row[]): string[] {
  if (rows.length === 0) return []
  const line = (cells: Row): string => `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [[header, ['---', '---'] as const, ...rows].map(line).join('\n')]
}

function optionRows(options: Readonly<Record<string, OptionSpec>> = {}): Row[] {
  return Object.entries(options).map(([name, spec]) => [
    `\`${formatOption(name, spec).trim()}\``,
    prose(optionText(spec)),
  ])
}

const optionTable = (rows: readonly Row[]): string[] => table(['Option', 'Description'], rows)

const isSameRow = (one: Row, other: Row): boolean => one[0] === other[0] && one[1] === other[1]

/** The arguments and options that several commands describe with the same words. Each name is shared at most once. */
function sharedRows(commands: readonly CommandSpec[]): Row[] {
  const ofArguments = commands.flatMap(command => (command.arguments ?? []).map(argumentRow))
  const all = [
    ...ofArguments.filter(([, text]) => text.length > SHORT_TEXT_MAX),
    ...commands.flatMap(({ options }) => optionRows(options)),
  ]
  const frequent = all.filter(row => all.filter(other => isSameRow(row, other)).length >= SHARED_FROM)
  return frequent.filter((row, at) => frequent.findIndex(([form]) => form === row[0]) === at)
}

function argumentRow(argument: ArgumentSpec): Row {
  const isNode = argument.summary === NODE.summary
  return [
    `\`${argument.name}\``,
    isNode ? '[a running node](../cli.md#naming-a-node)' : prose(argument.summary),
  ]
}

function section(level: string, command: CommandSpec, shared: readonly Row[]): string[] {
  const { name, summary, description, examples } = command
  const shown = examples.map(example => `# ${example.text}\nputnext ${example.command}`)
  const [args, options] = [(command.arguments ?? []).map(argumentRow), optionRows(command.options)]
  const isShared = (row: Row): boolean => shared.some(other => isSameRow(row, other))
  const sharedForms = [...args, ...options].filter(isShared).map(([form]) => form)
  return [
    `${level} putnext ${name}`,
    `${prose(capitalised(summary))}.`,
    `\`\`\`sh\n${shown.join('\n\n')}\n\`\`\``,
    `Usage: \`${usageLine(command)}\``,
    ...(description === undefined ? [] : [prose(description)]),
    ...table(
      ['Argument', 'Description'],
      args.filter(row => !isShared(row)),
    ),
    ...optionTable(options.filter(row => !isShared(row))),
    ...(sharedForms.length === 0
      ? []
      : [`See [shared parameters](#shared-parameters) for ${sharedForms.join(', ')}.`]),
  ]
}

function commandTable(commands: readonly CommandSpec[]): string[] {
  const rows = commands.map(
    ({ name, summary }): Row => [`[\`${name}\`](#putnext-${name.replaceAll(' ', '-')})`, prose(summary)],
  )
  return table(['Command', 'Description'], rows)
}

function groupPage(group: GroupSpec, commands: readonly CommandSpec[]): string[] {
  const shared = sharedRows(commands)
  const sharedSection = [
    '## Shared parameters',
    'Several commands on this page accept these parameters. Each command lists the ones that it accepts.',
    ...table(['Parameter', 'Description'], shared),
  ]
  return [
    `# putnext ${group.name}`,
    prose(group.summary),
    ...commandTable(commands),
    ...commands.flatMap(command => section('##', command, shared)),
    ...(shared.length === 0 ? [] : sharedSection),
  ]
}

function overview(commands: readonly CommandSpec[], groups: readonly GroupSpec[]): string[] {
  const item = (word: string): string => {
    const summary =
      groups.find(({ name }) => name === word)?.summary ??
      `${capitalised(commandsOf(word, commands)[0]!.summary)}.`
    return `- [\`${word}\`](commands/${word}.md): ${prose(summary)}`
  }
  const topics = allTopics(FEATURES).flatMap(({ title, words }) => [
    `### ${title}`,
    words.map(item).join('\n'),
  ])
  return [
    '# The putnext command',
    INTRODUCTION,
    `## ${WAYS_TO_RUN.title}`,
    ...table(
      ['Command', 'What it does'],
      WAYS_TO_RUN.rows.map(([form, text]) => [`\`${form}\``, `It ${text}.`]),
    ),
    '## Commands',
    ...topics,
    NAMING_A_NODE,
    '## Global options',
    'Every command accepts these options:',
    ...optionTable(optionRows(GLOBAL_OPTIONS)),
    'Two more options apply when you give no command:',
    ...optionTable(optionRows(PROGRAM_OPTIONS)),
    OUTPUT,
    '## Exit codes',
    ...table(
      ['Code', 'Meaning'],
      EXIT_CODES.map(([code, text]) => [String(code), text]),
    ),
  ]
}

/** @returns the Markdown of each page, by its path in docs/reference */
export function commandPages(
  commands: readonly CommandSpec[],
  groups: readonly GroupSpec[],
): Map<string, string> {
  const page = (parts: readonly string[]): string => `${[...parts, GENERATED].join('\n\n')}\n`
  const footer =
    'See also: [all commands](../cli.md), [global options](../cli.md#global-options) and [exit codes](../cli.md#exit-codes).'
  const pages = new Map([['cli.md', page(overview(commands, groups))]])
  for (const word of allTopics(FEATURES).flatMap(({ words }) => words)) {
    const group = groups.find(({ name }) => name === word)
    const own = commandsOf(word, commands)
    const body = group === undefined ? section('#', own[0]!, []) : groupPage(group, own)
    pages.set(`commands/${word}.md`, page([...body, footer]))
  }
  return pages
}
