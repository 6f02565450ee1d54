import Repository
import Testing

@Suite(.tags(.blocking)) enum WholeTarget {}
