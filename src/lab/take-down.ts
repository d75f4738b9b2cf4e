/** To remove a lab, or all that are left over. */
export * from './prune.ts'
export { type Removal, removeLab } from './remove.ts'
