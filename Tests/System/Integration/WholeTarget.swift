import Repository
import Testing

@Suite(.tags(.integration)) enum WholeTarget {}
