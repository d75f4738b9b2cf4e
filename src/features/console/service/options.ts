/** The options of the service `console`. */

import * as v from 'valibot'
import { byName, from, kernelKeys, portOption, serviceOptions } from '../../../node/services/options.ts'

export const CONSOLE_PORT = 7022
/** The consoles that are not terminals of the node file. */
const BUILT_IN_CONSOLES: readonly string[] = ['shell', 'log', 'plumbing', 'list']

const TERMINALS_MAX = 64
/** The speeds that the shim can set, in bits per second. */
const SPEEDS = [
  300, 1200, 2400, 4800, 9600, 19200, 38400, 57600, 115200, 230400, 460800, 921600, 1000000, 1500000, 3000000,
]

const command = v.pipe(
  v.array(v.string('must be text: put a number in quotes'), 'must be a list of a program and its arguments'),
  v.check(words => Boolean(words[0]) && !words.join().includes('\0'), 'must begin with a program'),
)

const terminal = v.pipe(
  v.strictObject({
    device: v.optional(
      v.pipe(
        v.string('must be a path'),
        v.nonEmpty('must be a path'),
        v.description('Path of a serial device'),
      ),
    ),
    speed: v.pipe(
      v.optional(v.picklist(SPEEDS, `must be one of ${SPEEDS.join(', ')}`)),
      v.description('Speed of the device, in baud'),
    ),
    command: v.pipe(v.optional(command), v.description('A program and its arguments, in place of a device')),
  }),
  v.check(
    ({ device, speed, command }) =>
      command === undefined ? device !== undefined : (device ?? speed) === undefined,
    'must be {device: PATH, speed: N} or {command: [PROGRAM, ARGUMENT]}',
  ),
)

const terminalName = v.pipe(
  v.string(),
  v.regex(/^[a-z0-9][a-z0-9_.-]{0,31}$/, 'a name has 1 to 32 lower-case letters, digits, and _ . - inside'),
  v.check(name => !BUILT_IN_CONSOLES.includes(name), `the names ${BUILT_IN_CONSOLES.join(', ')} are taken`),
)

export const consoleOptions = serviceOptions(
  "Lets `putnext console` show the node's log and modules. It can also offer a shell and other terminals",
  {
    shell: v.pipe(
      v.optional(v.union([v.boolean(), command], 'must be true, false, or a list as [bash, -l]'), false),
      v.description(
        "Allow shells and commands, which run as the node's user (false). Write true for $SHELL, or a " +
          'command such as [bash, -l]',
      ),
    ),
    terminals: v.pipe(
      v.optional(v.pipe(byName(terminalName, terminal), v.maxEntries(TERMINALS_MAX)), {}),
      v.description(
        'Shared terminals by name: {device: PATH, speed: 115200} or {command: [PROGRAM, ARGUMENT]}',
      ),
    ),
    from,
    port: portOption(CONSOLE_PORT, `TCP port (${CONSOLE_PORT})`),
    ...kernelKeys,
  },
)

export type ConsoleConfig = NonNullable<v.InferOutput<typeof consoleOptions>>

/** Says how a node gets a shell. Without `trust`, a console needs the addresses of its clients. */
export function shellAdvice(
  name: string,
  is: { managed: boolean; trusted: boolean },
  caller: string,
): string {
  const options = `{shell: true${is.trusted ? '' : `, from: [${caller}]`}}`
  const step = is.managed
    ? `run: putnext config set ${name} 'services.console=${options}'`
    : `add services: {console: ${options}} to its file`
  return `${step}; see docs/operation/centre.md#remote-consoles`
}

/** The answer of a centre that is asked for a node's console. */
export interface ConsoleAddress {
  readonly address: string
  readonly port: number
  /** True if it listens on the sockets of its machine. */
  readonly isKernels: boolean
}
