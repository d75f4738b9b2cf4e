/** Tasks and metrics, for the parts that declare their own. */
export { processorTask } from './processors/tasks.ts'
export { gauge, type MetricFamily } from './status/metrics.ts'
