/** The key `power` of node and lab files: the commands that switch a node's machine. */
import * as v from 'valibot'
import { wholeNumber } from '../../../../node/services/options.ts'

const ARGUMENTS_MAX = 256
const TIMEOUT_MS = 30_000
const TIMEOUT_MS_MAX = 600_000

/** Matches `{name}` and `{label.KEY}`, but not a shell's `${name}`. */
export const PLACEHOLDER = /(?<!\$)\{(?:name|label\.([\w.-]+))\}/g

const hasPlaceholder = (word: string): boolean => word.search(PLACEHOLDER) !== -1

const word = v.pipe(
  v.string('must be text: put a number or a {name} in quotes'),
  v.check(text => !text.includes('\0'), 'must not contain a zero byte'),
  v.check(
    text => !hasPlaceholder(text) || !/[\s;&|<>`$]/.test(text),
    'a script gets the name and labels as "$PUTNEXT_NODE" and "$PUTNEXT_LABEL_KEY", not as {name} or {label.KEY}',
  ),
)

const command = (text: string) =>
  v.optional(
    v.pipe(
      v.array(word, 'must be a list of a program and its arguments, as [virsh, start, "{name}"]'),
      v.maxLength(ARGUMENTS_MAX, `at most ${ARGUMENTS_MAX} arguments`),
      v.check(([program = '']) => program !== '' && !hasPlaceholder(program), 'must begin with a program'),
      v.description(text),
    ),
  )

export const powerSchema = v.pipe(
  v.strictObject({
    on: command('Switches the machine on'),
    off: command('Switches the machine off'),
    state: command('Prints whether the machine is on or off'),
    timeoutMs: v.pipe(
      v.optional(wholeNumber(1, TIMEOUT_MS_MAX), TIMEOUT_MS),
      v.description(`Time after which a command is killed, in ms (${TIMEOUT_MS})`),
    ),
  }),
  v.description(
    "Commands that control this machine's power. They run on another machine. Each command is a list of " +
      "arguments, in which {name} and {label.KEY} are replaced by the node's name and labels",
  ),
)

export type PowerAction = 'on' | 'off' | 'state'

/** The things that a user may ask for. */
export const POWER_REQUESTS = ['on', 'off', 'cycle', 'state'] as const
export type PowerRequest = (typeof POWER_REQUESTS)[number]
