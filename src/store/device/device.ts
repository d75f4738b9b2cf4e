/** A third vote without data: in a folder that both members reach ({@link DeviceFolder}), or a process on a third host ({@link RemoteWitness}). */
import type { Answer, Ask } from './witness-types.ts'

export interface QuorumDevice {
  /**
   * May be asked again: the same question has the same effect.
   * @throws StackError if it does not answer. That is no vote; it may have been given
   */
  ask(ask: Ask): Promise<Answer>
  close(): Promise<void>
}
