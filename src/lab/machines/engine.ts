/** An engine does the scheduling and the logging in: it says how to start one process on each machine of a lab. */

/** A program and its arguments. No shell reads them. */
export type CommandWords = readonly string[]

/** The user's choices on the command line of `lab up --on`. */
export interface EngineRequest {
  readonly lab: string
  /** The hosts after the colon of `ssh:a,b,c`. Empty unless the engine has `takesHosts`. */
  readonly hosts: readonly string[]
  /** The value of `--machines`. */
  readonly count?: number | undefined
  /** The value of `--image`. Set only if the engine has `takesImage`. */
  readonly image?: string | undefined
  /** The text of the file of `--pod-patch`. Set only if the engine has `takesImage`. */
  readonly podPatch?: string | undefined
  /** The engine's own options: the values of `--engine-option`, one word each. */
  readonly options: readonly string[]
}

export interface EngineMachine {
  /** The machine's name, for messages. */
  readonly name: string
  /** The IP address at which the engine reaches the machine, if it knows that. */
  readonly address?: string | undefined
  /** @returns a command for this machine that runs `words` there, and passes their standard streams on unchanged */
  command(words: CommandWords): CommandWords
  /** Environment of that command; the launcher's by default. */
  readonly env?: NodeJS.ProcessEnv
}

/** The launcher's services for an engine. It shows what commands write to stderr, and ends them with the lab. */
export interface EngineTools {
  /** Random hexadecimal digits that differ each time a lab is brought up. */
  readonly id: string
  /** Aborted when the lab ends. */
  readonly signal: AbortSignal
  /** Prints a line of progress. */
  report(text: string): void
  /**
   * Runs a command to its end.
   * @returns its standard output
   * @throws StackError with its standard error, if it is missing or fails
   */
  run(command: CommandWords, options?: { input?: string; env?: NodeJS.ProcessEnv }): Promise<string>
  /**
   * Starts a command that runs until its input closes. If it ends earlier, so does the lab.
   * @returns the first line of its standard output
   */
  hold(command: CommandWords): Promise<string>
  /**
   * Records a command that gives the machines back. It runs when the lab ends, even if the launcher was killed. Call
   * this before creating what the command removes. The command must succeed if there is nothing to remove.
   */
  releaseWith(command: CommandWords): void
}

export interface Engine {
  readonly takesHosts?: true
  readonly takesImage?: true
  /**
   * Checks the request, and starts nothing.
   * @returns the number of machines
   * @throws StackError `ERR_BAD_ARGUMENT`
   */
  count(request: EngineRequest, env: NodeJS.ProcessEnv): number
  /** Gets that many machines. It may wait for as long as the user does. */
  acquire(request: EngineRequest, tools: EngineTools, env: NodeJS.ProcessEnv): Promise<EngineMachine[]>
}
