/// <reference types="node" preserve="true" />
export { commitAmong, commitTogether, type Share, transactTogether } from './together.ts'
