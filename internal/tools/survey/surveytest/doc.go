// Package surveytest has the answers of a small cluster, for tests of the tools that take a survey.
package surveytest
