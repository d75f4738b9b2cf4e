/** A third vote without data: in a folder that both members reach ({@link DeviceFolder}), or a process on a third host ({@link RemoteWitness}). */
import type { Answer, Ask } from './witness-types.ts'

export interface QuorumDevice {
  /**
   * Sends a request to the device. Idempotent.
   * @throws StackError if the device does not answer. That does not count as a vote, though one may have been cast
   */
  ask(ask: Ask): Promise<Answer>
  close(): Promise<void>
}
