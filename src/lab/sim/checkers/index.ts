/// <reference types="node" preserve="true" />
export { formatHistory, type HistoryEvent, type Operation, operationsOf, parseHistory } from './history.ts'
export { COUNTER, findNoOrder, GUARDED, LOCK, REGISTER, type SequentialModel } from './linearizable.ts'
export { type Intent, RecordedClient, Recorder } from './recorder.ts'
export { type Disorder, findDisorder, type Step } from './serializable.ts'
