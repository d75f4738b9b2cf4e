/** Carries tasks and their results between two threads. */

import type { MessagePort, Transferable, Worker } from 'node:worker_threads'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeError, type SerializedError, serializeError } from '../../stack/base/serialized-error.ts'

type TaskMessage =
  | { readonly id: number; readonly task: string; readonly argument: unknown }
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: SerializedError }

export type TaskHandlers = Map<string, (argument: never, from: number) => unknown>

export class TaskChannel {
  private readonly port: Pick<Worker, 'postMessage' | 'ref' | 'unref'>
  private readonly peer: number
  private readonly handlers: TaskHandlers
  private readonly pendingCalls = new Map<
    number,
    { resolve(result: never): void; reject(error: Error): void }
  >()
  private nextId = 0
  private endError: Error | null = null

  /** The port keeps the thread alive only while a call waits. @param peer - the processor at the other end */
  constructor(port: MessagePort | Worker, peer: number, handlers: TaskHandlers) {
    this.port = port
    this.peer = peer
    this.handlers = handlers
    port.on('message', (message: TaskMessage) => void this.receive(message))
    port.unref()
  }

  call<Result>(task: string, argument: unknown, transfer?: readonly Transferable[]): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.endError !== null) throw this.endError
      const id = this.nextId++
      this.port.postMessage({ id, task, argument }, transfer)
      this.pendingCalls.set(id, { resolve, reject })
      this.port.ref()
    })
  }

  /** Fails the calls that wait, and all later ones. */
  end(): void {
    this.endError = new StackError('ERR_STREAM_CLOSED', `thread ${this.peer} has ended`)
    for (const { reject } of this.pendingCalls.values()) reject(this.endError)
    this.pendingCalls.clear()
  }

  private async receive(message: TaskMessage): Promise<void> {
    const { id } = message
    if ('task' in message) {
      try {
        const handler = this.handlers.get(message.task)
        if (handler === undefined) throw new StackError('ERR_NOT_FOUND', `there is no task ${message.task}`)
        this.port.postMessage({ id, result: await handler(message.argument as never, this.peer) })
      } catch (error) {
        this.port.postMessage({ id, error: serializeError(error) })
      }
      return
    }
    const call = this.pendingCalls.get(id)
    this.pendingCalls.delete(id)
    if (this.pendingCalls.size === 0) this.port.unref()
    if ('error' in message) call?.reject(deserializeError(message.error))
    else call?.resolve(message.result as never)
  }
}
