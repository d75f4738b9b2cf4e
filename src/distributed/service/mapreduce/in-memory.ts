/** Runs a job whose files lie in memory, as in a simulated lab. */
export { MemoryPlace, SharedFolder } from './memory-place.ts'
export { MapReduceService } from './service.ts'
export { stepsOf } from './task.ts'
