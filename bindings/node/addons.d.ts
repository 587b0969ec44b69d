// For tools/lint: these modules exist only in an installed package.
declare module '*.node'
declare module '@quorumlock/*'
