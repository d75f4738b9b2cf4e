/** The types that other folders use without the code behind them. */
export type { JoinCode } from './issuer.ts'
export type { AuthorityListing, AuthorityService } from './service.ts'
