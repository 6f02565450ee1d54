import Repository
import Testing

@Suite(.tags(.clients)) enum WholeTarget {}
