/** What a part declares its tasks and metrics with. */
export { processorTask } from './processors/tasks.ts'
export { gauge, type MetricFamily } from './status/metrics.ts'
