/** The steps of a scene: examples of the help, and the commands that prepare what they presuppose. */

export interface Step {
  /** An example, as the table of commands has it, or else a command for the shell. */
  readonly line: string
  readonly isExample: boolean
  /** Shell text before the example, such as its input or a variable. */
  readonly before?: string
  /** Further options, which only change how long it takes. */
  readonly more?: string
  /** Words of the example that stand for a user's own values, each with the shell text that takes its place. */
  readonly values?: Readonly<Record<string, string>>
  /** Its exit code, if that is not 0. With `until`, a further code that it may end with. */
  readonly code?: number
  /** Shows that a long command has begun: its output matches, or this shell command succeeds. It then gets SIGINT. */
  readonly until?: RegExp | string
  /** Ends it in place of SIGINT. */
  readonly signal?: NodeJS.Signals
  /** It runs on after `until`, to the end of the scene. */
  readonly stays?: boolean
}

export interface Scene {
  readonly name: string
  /** The user's files, by path. Those in `bin` stand in for programs that are not ours. */
  readonly files?: Readonly<Record<string, string>>
  /** A string is an example that ends by itself, with success. */
  readonly steps: readonly (string | Step)[]
}

type Details = Omit<Step, 'line' | 'isExample'>

export const example = (line: string, details: Details): Step => ({ line, isExample: true, ...details })
/** An example that is interrupted once it has begun. */
export const begins = (line: string, until: RegExp | string, details: Details = {}): Step =>
  example(line, { until, ...details })
/** An example that later steps need running. */
export const stays = (line: string, until: RegExp | string, details: Details = {}): Step =>
  example(line, { until, stays: true, ...details })

/** A command that prepares or checks something. `$EXAMPLES` is the package's folder docs/examples. */
export const shell = (line: string): Step => ({ line, isExample: false })
export const background = (line: string, until: RegExp | string): Step => ({
  ...shell(line),
  until,
  stays: true,
})
export const waitFor = (condition: string): Step => shell(`until ${condition}; do sleep 0.2; done`)
export const inprocLab = (file: string): Step => background(`putnext lab up --mode inproc ${file}`, /is up/)
export const node = (file: string): Step => background(`putnext node run ${file}`, /^ready/m)

/** A lab file or a node file. */
export const config = (name: string, keys: object): string => JSON.stringify({ version: 1, name, ...keys })

/** The link of docs/examples/nodes/n1.yaml: the node is 10.77.1.2, and the kernel 10.77.1.1. */
export const TUN_LINK = {
  name: 'tun0',
  driver: 'tun',
  device: 'putnext0',
  kernel: { addresses: ['10.77.1.1/24'] },
  addresses: ['10.77.1.2/24'],
}

export const examplesOf = ({ steps }: Scene): string[] =>
  steps.flatMap(step => (typeof step === 'string' ? step : step.isExample ? step.line : []))
