import { M_DATA, M_PROTO } from '../streams/mblk/types.ts'

/** Counts the bytes that pass through one direction of a user's module. `held-data.ts` draws the conclusions. */
export class Account {
  /** Bytes of M_DATA received, less those sent. It is negative for a module that adds bytes. */
  data = 0
  /** The same for M_PROTO. */
  proto = 0
  /** As {@link data}, but it stops at 0: bytes that the module has added do not make up for later ones. */
  unsent = 0

  /** @param bytes - negative for a message that leaves */
  add(type: number, bytes: number): void {
    if (type === M_DATA) this.addData(bytes)
    else if (type === M_PROTO) this.proto += bytes
  }

  addData(bytes: number): void {
    this.data += bytes
    this.unsent = Math.max(0, this.unsent + bytes)
  }
}
