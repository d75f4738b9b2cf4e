/**
 * Makes a change on all processors of a node, or on none. Each processor first prepares it, which is where it can be
 * refused; then all commit it, or those that were ready take it back. One change runs at a time.
 */
import { StackError } from '../../stack/base/errors.ts'
import type { PreparedChange } from '../plumbing/stream-change.ts'
import { processorTask } from '../tasks/tasks.ts'
import { endsWithin, type NodeShare } from './node-share.ts'

/** Longest wait for one step on another processor, in ms. */
const STEP_MS = 30_000

interface PreparedShare<Result> extends PreparedChange<Result | Promise<Result>> {
  /** Has to be equal on all processors. */
  readonly version?: string
}

/** Prepares a change on this processor. @returns null if the change concerns a stream that it does not have */
export type ChangePreparer<Argument, Result> = (
  argument: Argument,
) => PreparedShare<Result> | null | Promise<PreparedShare<Result> | null>

/** The results of the processors that have made a change. */
export type ChangeResults<Result> = { readonly index: number; readonly result: Result }[]

const PREPARE = processorTask<{ kind: string; argument: unknown }, { version: string | undefined } | null>(
  'view.prepare',
)
const COMMIT = processorTask<void, unknown>('view.commit')
const UNDO = processorTask('view.undo')

export class TwoPhaseChanges {
  private readonly share: NodeShare
  private readonly kinds = new Map<string, ChangePreparer<never, unknown>>()
  private prepared: PreparedShare<unknown> | null = null
  /** The end of the last change, or on another processor of the last step. */
  private last: Promise<unknown> = Promise.resolve()

  constructor(share: NodeShare) {
    this.share = share
    const { processors } = share
    if (processors.index === 0) return
    processors.handle(PREPARE, ({ kind, argument }) => this.inOrder(() => this.prepare(kind, argument)))
    processors.handle(COMMIT, () => this.inOrder(async () => this.take()?.commit()))
    processors.handle(UNDO, () => this.inOrder(async () => this.undo()))
  }

  /**
   * Declares a kind of change; every processor declares the same ones.
   * @returns the function by which the first processor makes such a change
   */
  define<Argument, Result>(
    kind: string,
    preparer: ChangePreparer<Argument, Result>,
  ): (argument: Argument) => Promise<ChangeResults<Result>> {
    this.kinds.set(kind, preparer)
    return argument => this.inOrder(() => this.run(kind, argument)) as Promise<ChangeResults<Result>>
  }

  /** Runs work between two changes. */
  inOrder<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.last.then(work)
    this.last = done.catch(() => {})
    return done
  }

  private async prepare(kind: string, argument: unknown): Promise<{ version: string | undefined } | null> {
    this.prepared = await this.kinds.get(kind)!(argument as never)
    return this.prepared && { version: this.prepared.version }
  }

  private take(): PreparedShare<unknown> | null {
    const { prepared } = this
    this.prepared = null
    return prepared
  }

  private undo(): void {
    try {
      this.take()?.undo?.()
    } catch (error) {
      this.reportDivergence(`thread ${this.share.processors.index} could not roll back a change`, error)
    }
  }

  private reportDivergence(problem: string, error: unknown): void {
    this.share.node.events.add('error', 'processor.differs', `${problem}: ${(error as Error).message}`)
  }

  private async run(kind: string, argument: unknown): Promise<ChangeResults<unknown>> {
    const { processors } = this.share
    const others = Array.from({ length: processors.count - 1 }, (_, at) => at + 1)
    const own = await this.prepare(kind, argument)
    const results: ChangeResults<unknown> = []
    let ready: number[]
    try {
      const replies = await settleAll(
        others.map(index => withTimeout(index, processors.call(index, PREPARE, { kind, argument }))),
      )
      ready = others.filter((_, at) => replies[at] !== null)
      if (own !== null && replies.some(reply => reply !== null && reply.version !== own.version))
        throw new StackError('ERR_BUSY', 'the file changed while the threads read it', {
          hint: 'try again',
        })
      if (own !== null) results.push({ index: 0, result: await this.take()!.commit() })
    } catch (error) {
      this.undo()
      await Promise.allSettled(
        others.map(index => withTimeout(index, processors.call(index, UNDO, undefined))),
      )
      throw error
    }
    const commit = async (index: number): Promise<void> => {
      try {
        results.push({ index, result: await withTimeout(index, processors.call(index, COMMIT, undefined)) })
      } catch (error) {
        if (own === null && ready.length === 1) throw error
        this.reportDivergence(`a change (${kind}) failed on thread ${index} alone`, error)
        throw new StackError((error as StackError).code, (error as Error).message, {
          hint: 'other threads may have made the change: repeat it, or undo it',
        })
      }
    }
    await settleAll(ready.map(commit))
    return results.sort((one, other) => one.index - other.index)
  }
}

/** As `Promise.all`, but it fails only after all have ended. */
async function settleAll<Result>(work: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(work)
  return Promise.all(work)
}

/** Bounds the wait for another processor, and names it in errors. */
export async function withTimeout<Result>(index: number, call: Promise<Result>): Promise<Result> {
  try {
    if (await endsWithin(STEP_MS, call)) return await call
  } catch (cause) {
    const { code, hint } =
      cause instanceof StackError ? cause : ({ code: 'ERR_MODULE_FAULT', hint: undefined } as const)
    throw new StackError(code, `thread ${index}: ${(cause as Error).message}`, {
      cause,
      ...(hint && { hint }),
    })
  }
  throw new StackError('ERR_TIMED_OUT', `thread ${index} did not answer within ${STEP_MS / 1_000} s`, {
    hint: 'a program or a module keeps it busy; try again when "putnext node status" shows it answering',
  })
}
