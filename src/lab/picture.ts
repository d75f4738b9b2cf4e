/** A lab at a glance: its drawing, and which node reaches which. */
export { type AskedLab, pingAllPairs, type Reached } from './file/all-pairs.ts'
export { drawLab } from './file/drawing.ts'
