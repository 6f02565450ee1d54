import Repository
import Testing

@Suite(.tags(.proxies)) enum WholeTarget {}
