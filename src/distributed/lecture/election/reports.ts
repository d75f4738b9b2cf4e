/** The reports of nodes on an election, put in order and in words. */
export { type StepDocument, stepDocument, stepText } from './step-reports.ts'
export { ElectionTimeline } from './timeline.ts'
export { NOBODY } from './votes.ts'
