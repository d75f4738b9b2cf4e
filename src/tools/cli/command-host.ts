import type { Features } from '../../node/features.ts'
import type { LogLevel } from '../../stack/host/process/process-log.ts'

export type MessageLog = (level: LogLevel, text: string) => void

/** The input and output of a command: the real process, or a test's substitute. */
export interface CommandHost {
  readonly stdin: NodeJS.ReadableStream
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number }
  readonly stderr: NodeJS.WritableStream & { readonly isTTY?: boolean }
  readonly env: Readonly<Record<string, string | undefined>>
  /** Loads the list of features. A command that starts often calls it only when it needs the list. */
  features(): Promise<Features>
  /** See `Output.beginDaemon`. @returns with `isJson`, the log for the command's messages */
  beginDaemon?(isJson: boolean, hasProgram: boolean): Promise<MessageLog | null>
  /** Leaves signals to a user's program, which a failed write does not end either. @returns a function that sets how this process ends */
  yieldToProgram?(): (exit: () => never) => void
}
