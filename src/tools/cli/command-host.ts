import type { LogLevel } from '../../stack/host/process/process-log.ts'

export type MessageLog = (level: LogLevel, text: string) => void

/** The input and output of a command: the real process, or a test's substitute. */
export interface CommandHost {
  readonly stdin: NodeJS.ReadableStream
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number }
  readonly stderr: NodeJS.WritableStream & { readonly isTTY?: boolean }
  readonly env: Readonly<Record<string, string | undefined>>
  /**
   * Gives this process the plug-ins of nodes and labs, unless it has them. It is called before each command that is not
   * light. A light command calls it itself, in the line before an `import()` of code that reads them.
   */
  loadPlugins?(): Promise<unknown>
  /** The same without the hooks for labs. A command calls {@link loadPlugins} before it imports code that reads these. */
  loadNodePlugins?(): Promise<unknown>
  /** See `Output.beginDaemon`. @returns with `isJson`, the log for the command's messages */
  beginDaemon?(isJson: boolean, hasProgram: boolean): Promise<MessageLog | null>
  /** Leaves signals to a user's program, which a failed write does not end either. @returns a function that sets how this process ends */
  yieldToProgram?(): (exit: () => never) => void
}
