/** The core's output, held until its runner takes it. */
import type { Question } from '../device/witness-types.ts'
import type { RaftOutput } from './core-types.ts'
import type { RaftMessage } from './raft-types.ts'

const EMPTY_OUTPUT: RaftOutput = {
  messages: [],
  messagesAfterFlush: [],
  toLoad: [],
  toSnapshot: [],
  toProbe: [],
  toDevice: [],
}

export class RaftOutbox {
  private messages: RaftMessage[] = []
  private messagesAfterFlush: RaftMessage[] = []
  private toLoad: { member: bigint; first: number }[] = []
  private toSnapshot: bigint[] = []
  private toProbe: bigint[] = []
  private toDevice: Question[] = []
  private isEmpty = true

  send(message: RaftMessage): void {
    this.messages.push(message)
    this.isEmpty = false
  }

  sendAfterFlush(message: RaftMessage): void {
    this.messagesAfterFlush.push(message)
    this.isEmpty = false
  }

  load(member: bigint, first: number): void {
    this.toLoad.push({ member, first })
    this.isEmpty = false
  }

  snapshot(member: bigint): void {
    this.toSnapshot.push(member)
    this.isEmpty = false
  }

  probe(member: bigint): void {
    this.toProbe.push(member)
    this.isEmpty = false
  }

  queryDevice(request: Question): void {
    this.toDevice.push(request)
    this.isEmpty = false
  }

  take(): RaftOutput {
    if (this.isEmpty) return EMPTY_OUTPUT
    const { messages, messagesAfterFlush, toLoad, toSnapshot, toProbe, toDevice } = this
    this.messages = []
    this.messagesAfterFlush = []
    this.toLoad = []
    this.toSnapshot = []
    this.toProbe = []
    this.toDevice = []
    this.isEmpty = true
    return { messages, messagesAfterFlush, toLoad, toSnapshot, toProbe, toDevice }
  }
}
