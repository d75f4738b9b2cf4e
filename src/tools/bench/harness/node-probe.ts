/**
 * Preloaded into the measured node's process (`node --import`): answers queries about its heap over the channel to the
 * parent. It costs nothing between queries. The node exits if its benchmark has died.
 */
import { HeapWatch } from './heap.ts'

if (process.send !== undefined) {
  const heap = new HeapWatch()
  process.on('message', (question: 'now' | 'collected') => {
    const answer = question === 'collected' ? heap.collected() : heap.now()
    void answer.then(value => process.send?.({ value }))
  })
  process.on('disconnect', () => process.kill(process.pid, 'SIGTERM'))
  // The channel alone must not keep the node alive.
  process.channel?.unref()
}
