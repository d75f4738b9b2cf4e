/** `putnext console`. */

import { StringDecoder } from 'node:string_decoder'
import type { NodeEvent } from '../../../node/base/event-log.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { printable } from '../../../stack/base/text/printable.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { type NodePlumbing, reportPlumbing } from '../../../tools/cli/plumb/plumb.ts'
import { CONSOLE_NAME, type ConsoleClientMessage, type ListedConsole } from '../service/protocol.ts'
import { connectConsole } from './connect.ts'
import { runExchange } from './exchange.ts'
import { joinTerminal, runPiped } from './terminal.ts'

/** Characters in one line of JSON from the server. */
const LINE_MAX = 64 * 1024 * 1024

/** A node file can name further consoles. */
export const BUILTIN_CONSOLES = ['shell', 'log', 'plumbing', 'list']

export const remoteConsole: CommandRun = async invocation => {
  const { args, host, out } = invocation
  const name = args.optional('CONSOLE') ?? 'shell'
  const hasCommand = args.rest.length > 0
  if (!CONSOLE_NAME.test(name))
    throw new UsageError(`"${name}" is not the name of a console`, 'write -- before a command')
  if (hasCommand && (name !== 'shell' || args.flag('watch') || args.rest[0] === ''))
    throw new UsageError('COMMAND begins with a program, and goes with neither CONSOLE nor --watch')
  if (args.flag('follow') && name !== 'log') throw new UsageError('--follow goes with the console "log"')
  if (name === 'log')
    return await read<NodeEvent>(invocation, { type: 'log', follow: args.flag('follow') }, event =>
      out.record(event, printable(`${event.time} ${event.level} ${event.name}: ${event.text}`)),
    )
  if (name === 'plumbing')
    return await read<NodePlumbing>(invocation, { type: 'plumbing' }, view =>
      reportPlumbing(invocation, view),
    )
  if (name === 'list')
    return await read<ListedConsole[]>(invocation, { type: 'list' }, consoles =>
      out.report({ consoles }, () => listText(consoles, out.columns)),
    )
  if (out.json) throw new UsageError('--json goes with the consoles log, plumbing and list')
  const isTyped = (host.stdin as { isTTY?: boolean }).isTTY === true && !hasCommand
  const isShared = name !== 'shell' || isTyped || args.flag('tty') || args.flag('watch')
  return await (isShared ? joinTerminal(invocation, name) : runPiped(invocation))
}

/** Makes a request whose answer is lines of JSON. */
async function read<T>(
  invocation: Invocation,
  request: ConsoleClientMessage,
  onValue: (value: T) => void,
): Promise<number | undefined> {
  const { out, signal } = invocation
  const decoder = new StringDecoder()
  let rest = ''
  const onOutput = (bytes: Buffer): Promise<void> => {
    const lines = decoder.write(bytes).split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    if (rest.length > LINE_MAX) throw new StackError('ERR_PROTOCOL', 'the answer of the console is too long')
    for (const line of lines) onValue(JSON.parse(line))
    return out.bytes(new Uint8Array())
  }
  const socket = await connectConsole(invocation)
  return (
    (await runExchange(socket, request, { onOutput, onNotice: text => out.warn(text) }, signal)) ?? undefined
  )
}

function listText(consoles: readonly ListedConsole[], width: number): string {
  if (consoles.length === 0) return 'it has only the consoles log and plumbing'
  const rows = consoles.map(({ name, kind, since, people }) =>
    [name, kind, since?.replace(/\.\d+Z$/, 'Z') ?? '-', people.join(', ') || '-'].map(printable),
  )
  return tableText([['console', 'kind', 'since', 'people'], ...rows], width)
}
