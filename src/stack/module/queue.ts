/// <reference types="node" preserve="true" />
/**
 * `putnext/queue` lets you write your own queue, which holds the packets that wait for a rate-limited link. See
 * docs/reference/congestion.md.
 */

import { recordSite } from '../base/user-code.ts'
import type { QueueDiscipline, QueueOptions } from './impair/discipline.ts'
import { checkedQueue } from './impair/disciplines.ts'

export { defineOptions } from '../base/module-options.ts'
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
 * @example
 * ```js
 * import { defineQueue, dropTail } from 'putnext/queue'
 *
 * const enqueue = (queue, packet) => (queue.packets > 10 ? queue.drop(packet) : queue.state.push(packet))
 * console.log(defineQueue({ ...dropTail, name: 'short', enqueue }).name)
 * ```
 * Output:
 * ```text
 * short
 * ```
 */
export const defineQueue = <State, Options = QueueOptions>(
  discipline: QueueDiscipline<State, Options>,
): QueueDiscipline<State, Options> => recordSite(checkedQueue(discipline), defineQueue)
