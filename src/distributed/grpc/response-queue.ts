/** Sends one call's responses in order. Small ones are written at once, large ones over several event-loop turns. */
import type { Pacer, Steps } from '../../stack/base/steps.ts'
import type { MessageType } from '../protobuf/fields.ts'
import { isLarge } from '../protobuf/in-steps.ts'
import { GrpcError } from './status.ts'

/** How answers reach a client. */
export interface ResponseSink {
  readonly isCancelled: boolean
  write(answer: object): void
  writeInSteps(answer: object): Steps<void>
  /** Called after the last answer. */
  finish(error: GrpcError | null): void
  /** Called when the queue becomes empty while the call is still open. */
  onDrain(): void
}

export class ResponseQueue {
  private readonly type: MessageType<unknown>
  private readonly sink: ResponseSink
  private readonly pacer: Pacer
  /**
   * Answers queued while a large one is being written; otherwise null. Streaming senders pause meanwhile, which bounds
   * the queue.
   */
  private waiting: object[] | null = null
  private ending: { readonly error: GrpcError | null } | null = null

  constructor(type: MessageType<unknown>, sink: ResponseSink, pacer: Pacer) {
    this.type = type
    this.sink = sink
    this.pacer = pacer
  }

  get isBusy(): boolean {
    return this.waiting !== null
  }

  /** @param response - must not change any more */
  send(response: object): void {
    if (this.waiting !== null) this.waiting.push(response)
    else if (!isLarge(this.type, response)) this.sink.write(response)
    else {
      this.waiting = [response]
      this.pacer
        .runLater(this.writeAll(this.waiting), () => this.sink.isCancelled)
        .catch(error => {
          if (!this.sink.isCancelled)
            this.sink.finish(new GrpcError('INTERNAL', `grpc: error while marshaling: ${error}`))
        })
    }
  }

  end(error: GrpcError | null): void {
    if (this.waiting === null) this.sink.finish(error)
    else this.ending = { error }
  }

  private *writeAll(waiting: object[]): Steps<void> {
    while (waiting.length > 0)
      for (const response of waiting.splice(0))
        if (!isLarge(this.type, response)) this.sink.write(response)
        else {
          yield* this.sink.writeInSteps(response)
          yield
        }
    this.waiting = null
    if (this.ending === null) this.sink.onDrain()
    else this.sink.finish(this.ending.error)
  }
}
