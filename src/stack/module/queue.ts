/// <reference types="node" preserve="true" />
/** `putnext/queue`: queues of your own in front of a link's rate. */
import { noteSite } from '../base/user-code.ts'
import type { QueueDiscipline, QueueOptions } from './impair/discipline.ts'
import { checkedQueue } from './impair/disciplines.ts'

export {
  dropTail,
  type LinkQueue,
  PacketFifo,
  type QueueDiscipline,
  type QueuedPacket,
  type QueueOptions,
} from './impair/discipline.ts'
export { registerQueue } from './impair/disciplines.ts'
export { fqCodel } from './impair/fq-codel.ts'

/**
 * Validates a queue discipline, and returns a frozen copy that a node can load.
 * @throws StackError `ERR_BAD_ARGUMENT`, naming what is wrong
 */
export const defineQueue = <State, Options = QueueOptions>(
  discipline: QueueDiscipline<State, Options>,
): QueueDiscipline<State, Options> => noteSite(checkedQueue(discipline), defineQueue)
