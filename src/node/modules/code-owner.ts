/**
 * Finds for which node a user's code runs, in a process whose nodes share their modules. A stack trace names only the
 * file, so the node is carried as the asynchronous context, which timers and promises inherit.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { Runtime } from '../../stack/streams/runtime.ts'

/** A node, as the owner of the code that runs for it. */
export interface CodeOwner {
  /** Null until the node is created. After the end of a node with modules, only its runtime becomes null. */
  readonly identity: { readonly name: string; readonly runtime: Runtime | null } | null
  /** Adds text to the node's log. @returns false if the node is dead */
  print(text: string | Uint8Array): boolean
  /** Ends the node for an error that nothing has caught. Does nothing after its end. */
  crash(error: unknown): void
}

export const codeOwners = new AsyncLocalStorage<CodeOwner | undefined>()

/** Owns the top level of a file, which belongs to all nodes that load it, and not to the first. */
export const TOP_LEVEL: CodeOwner = { identity: null, print: () => false, crash() {} }

export const atTopLevel = <Result>(act: () => Result): Result =>
  codeOwners.getStore() === undefined ? act() : codeOwners.run(TOP_LEVEL, act)

/** What makes the current node load imported files again. A restart of one node leaves a shared process running. */
export const restartAdvice = (): string =>
  codeOwners.getStore() === undefined
    ? "restart the node's process"
    : 'the node shares its process, which "lab fault restart" keeps, so run "lab down" and "lab up"'
