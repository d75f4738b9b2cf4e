/** The manual of all commands, from their table: docs/reference/cli.md is this text. */

import {
  CONGESTION_TEXT,
  TCP_SETTING_RANGES,
  type TcpAmount,
} from '../../../src/stack/transport/setting-ranges.ts'
import { TCP_SETTINGS } from '../../../src/stack/transport/settings.ts'
import {
  type CommandSpec,
  GLOBAL_OPTIONS,
  type GroupSpec,
  type OptionSpec,
} from '../../../src/tools/cli/command.ts'
import { EXIT_CODES } from '../../../src/tools/cli/exit-codes.ts'
import { optionForm, optionText, PROGRAM_OPTIONS, usageLine } from '../../../src/tools/cli/help.ts'
import { amountText, settingRangeText } from '../../../src/tools/cli/plumb/plumb-settings.ts'
import { allTopics, commandsOf } from '../../../src/tools/cli/topics.ts'

const INTRODUCTION = `\`npx vitest run src/tools/cli -u\` makes this page from the command table; a test compares. Commands print data on stdout, and messages on stderr.

With \`--json\`, stdout is one JSON document, also when the command fails:

\`\`\`json
{"version": 1, "command": "node status", "ok": true, "exitCode": 0, "result": {}}
{"version": 1, "command": "node status", "ok": false, "exitCode": 1, "error": {"code": "ERR_NOT_FOUND", "message": "...", "hint": "..."}}
\`\`\`

If \`ok\` is false, there is an \`error\`; [errors](errors.md) explains the codes. A check that fails, or \`curl -f\`, also has a \`result\`.
\`sim run\` and \`tcp script\` print one JSON object per line as they go. The last line of \`sim run\` is a document as above, and so is the last line after an error.

SIGINT or SIGTERM shuts a command down gracefully; a second one ends it at once.

NODE is a node's name, \`LAB/NODE\`, or the path of its control socket. Commands look for sockets in \`PUTNEXT_STATE_DIR\`; without it root uses \`/run/putnext\`,
and others \`putnext\` in \`XDG_RUNTIME_DIR\` or \`putnext-UID\` in the directory for temporary files. So every user, root too, sees only their own nodes.`

const cell = (text: string): string => text.replace(/\|/g, '\\|')

function optionTable(options: Readonly<Record<string, OptionSpec>>): string {
  const rows = Object.entries(options).map(
    ([name, spec]) => `| \`${cell(optionForm(name, spec).trim())}\` | ${cell(optionText(spec))} |`,
  )
  return ['| option | |', '| --- | --- |', ...rows].join('\n')
}

function section(level: string, command: CommandSpec): string {
  const { name, summary, description, examples, options } = command
  const args = command.arguments ?? []
  const width = Math.max(...examples.map(example => example.command.length))
  const shown = examples.map(example => `putnext ${example.command.padEnd(width)}   # ${example.text}`)
  return [
    `${level} putnext ${name}`,
    `${summary[0]!.toUpperCase()}${summary.slice(1)}. ${description ?? ''}`.trim(),
    `\`\`\`sh\n${shown.join('\n')}\n\`\`\``,
    `Usage: \`${usageLine(command)}\``,
    ...(args.length === 0
      ? []
      : [
          [
            '| argument | |',
            '| --- | --- |',
            ...args.map(arg => `| \`${cell(arg.name)}\` | ${cell(arg.summary)} |`),
          ].join('\n'),
        ]),
    ...(options === undefined ? [] : [optionTable(options)]),
  ].join('\n\n')
}

/** The whole manual, as Markdown. */
export function reference(commands: readonly CommandSpec[], groups: readonly GroupSpec[]): string {
  const part = (word: string): string[] => {
    const group = groups.find(({ name }) => name === word)
    const own = commandsOf(word, commands)
    if (group === undefined) return own.map(command => section('###', command))
    return [`### putnext ${word}`, group.summary, ...own.map(command => section('####', command))]
  }
  const index = allTopics().map(({ title, words }) => {
    const links = words.map(word => `[${word}](#putnext-${word})`)
    return `| ${title} | ${links.join(', ')} |`
  })
  return `${[
    '# The putnext command',
    ['| topic | commands |', '| --- | --- |', ...index].join('\n'),
    INTRODUCTION,
    `## Options of every command\n\n${optionTable({ ...GLOBAL_OPTIONS, ...PROGRAM_OPTIONS })}`,
    `## Exit codes\n\n| code | |\n| --- | --- |\n${EXIT_CODES.map(([code, text]) => `| ${code} | ${text} |`).join('\n')}`,
    ...allTopics().flatMap(({ title, words }) => [`## ${title}`, ...words.flatMap(part)]),
  ].join('\n\n')}\n`
}

/** docs/reference/tcp-settings.md. */
export function tcpSettingsReference(): string {
  const rows = (Object.keys(TCP_SETTING_RANGES) as TcpAmount[]).map(name => {
    const range = TCP_SETTING_RANGES[name]
    return `| \`${name}\` | ${amountText(TCP_SETTINGS[name], range)} | ${settingRangeText(range)} | ${range.text} |`
  })
  rows.push(
    `| \`congestion\` | ${TCP_SETTINGS.congestion} | [a name](congestion.md#choose-one) | ${CONGESTION_TEXT} |`,
  )
  return `${[
    '# Settings of TCP',
    `Made from \`src/stack/transport/setting-ranges.ts\` by \`npx vitest run src/tools/cli -u\`; a test compares. They are a node's, for all its connections, and hold from the
next segment on where that makes sense: \`tcp: {NAME: VALUE}\` in the [node file](node-config.md), \`putnext plumb NODE set tcp NAME=VALUE\` while it runs,
\`putnext plumb NODE set tcp\` to read them all, \`{"cmd":"config","tcp":{"NAME":VALUE}}\` in a [script](../guides/scripting-tcp.md). Bytes may be written
as \`64KiB\` or \`1MiB\`, times as \`200ms\`, \`30s\`, \`5m\`, \`2h\`; a number alone is bytes, or milliseconds.`,
    `| setting | default | range | what it is |\n| --- | --- | --- | --- |\n${rows.join('\n')}`,
  ].join('\n\n')}\n`
}
