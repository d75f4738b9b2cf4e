/** The actions from which a scenario is made, so that one text runs on Linux and in a simulation. */
import type { ServerDescription } from '../../../../src/entry/simulate.ts'

/** A process that runs a file of this folder. */
export interface StageProgram {
  readonly address: string
  /** Calls an export of the file. Resolves with its result, or with `exited` if the process ends first. */
  call<T = string>(name: string, ...args: unknown[]): Promise<T>
  kill(): Promise<void>
}

export interface StageServer {
  readonly at: { readonly host: string; readonly port: number }
  /** Starts a server that is down. Resolves when it is ready or has ended. */
  start(): Promise<void>
  /** Resolves when the server has ended. */
  stop(signal: 'SIGTERM' | 'SIGINT' | 'SIGQUIT'): Promise<void>
  /** Kills all its processes at once. */
  kill(): Promise<void>
}

export interface Stage {
  program(file: string): Promise<StageProgram>
  /** Resolves when the server is ready. */
  server(description: ServerDescription): Promise<StageServer>
  /** Waits until the connections of a port have no packet in flight. */
  settle(port: number): Promise<void>
  until(condition: () => Promise<boolean>): Promise<void>
}

/** Resolves with the outcomes that it has seen: one, or one for each round. */
export type StageScenario = (stage: Stage) => Promise<readonly string[]>
