/**
 * A quorum device: a third vote that stores no data. Either a folder that both members can reach
 * ({@link DeviceFolder}), or a process on a third host ({@link RemoteWitness}).
 */
import type { Answer, Ask } from './witness-types.ts'

export interface QuorumDevice {
  /**
   * Sends a request to the device. Idempotent.
   * @throws StackError if the device does not answer. Count no vote then, though the device may have cast one
   */
  request(ask: Ask): Promise<Answer>
  close(): Promise<void>
}
