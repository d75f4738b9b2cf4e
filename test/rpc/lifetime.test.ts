import { describeLifetimes } from '../net/lifetimes.ts'

describeLifetimes({ 'a server of remote calls, below the sockets': true })
